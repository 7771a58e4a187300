package tracing

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"google.golang.org/protobuf/encoding/protowire"

	"sluice/amqp/clock"
	"sluice/amqp/messaging"
	"sluice/links"
)

// decoded shows a protobuf message as NUMBER:VALUE and NUMBER{...}. Fields whose path is in nested are messages. Fixed
// 64-bit numbers are times, which it shows relative to now.
func decoded(t *testing.T, m []byte, path string, nested []string) string {
	var fields []string
	for len(m) > 0 {
		number, wireType, size := protowire.ConsumeField(m)
		if size < 0 {
			t.Fatalf("field %s has invalid content: %x", path, m)
		}
		_, _, tag := protowire.ConsumeTag(m)
		value, text := m[tag:size], ""
		switch inner := fmt.Sprint(path, "/", number); {
		case wireType == protowire.VarintType:
			n, _ := protowire.ConsumeVarint(value)
			text = fmt.Sprint(":", n)
		case wireType == protowire.Fixed64Type:
			n, _ := protowire.ConsumeFixed64(value)
			text = fmt.Sprint(":", time.Until(time.Unix(0, int64(n))))
		case slices.Contains(nested, inner):
			b, _ := protowire.ConsumeBytes(value)
			text = "{" + decoded(t, b, inner, nested) + "}"
		default:
			b, _ := protowire.ConsumeBytes(value)
			text = fmt.Sprintf(":%q", b)
		}
		fields, m = append(fields, fmt.Sprint(number)+text), m[size:]
	}
	return strings.Join(fields, " ")
}

// The field numbers are those of opentelemetry/proto/trace/v1/trace.proto.
func TestEncodedRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		at := func(seconds time.Duration) int64 { return clock.At(time.Now().Add(seconds * time.Second)) }
		trace := [16]byte([]byte("0123456789abcdef"))
		e := Exporter{resource: map[string]string{"service.name": "sluice", "host": "h"}}
		request := e.encode([]*links.Trail{{
			Trace: trace, Span: [8]byte([]byte("span-one")), Parent: [8]byte([]byte("previous")), Address: "q", From: "app", Size: 300,
			Arrived: at(1), Settled: at(3), Outcome: messaging.StateRejected, Copies: 2, Legs: []links.Leg{{To: "worker", Link: "l1", Sent: at(2)}},
		}, {
			Trace: trace, Span: [8]byte([]byte("span-two")), Address: "r", From: "B", Size: 1, Arrived: at(4), Settled: at(5), Copies: 1,
		}})
		got := decoded(t, request, "", strings.Fields(`/1 /1/1 /1/1/1 /1/1/1/2 /1/2 /1/2/1 /1/2/2 /1/2/2/9 /1/2/2/9/2
			/1/2/2/11 /1/2/2/11/3 /1/2/2/11/3/2 /1/2/2/15`))
		want := strings.Join(strings.Fields(`1{1{1{1:"host" 2{1:"h"}} 1{1:"service.name" 2{1:"sluice"}}} 2{1{1:"sluice"}
			2{1:"0123456789abcdef" 2:"span-one" 4:"previous" 5:"route q" 6:1 7:1s 8:3s
				9{1:"messaging.system" 2{1:"amqp"}} 9{1:"messaging.destination.name" 2{1:"q"}} 9{1:"messaging.message.envelope.size" 2{3:300}}
				9{1:"sluice.from" 2{1:"app"}} 9{1:"sluice.copies" 2{3:2}} 9{1:"sluice.outcome" 2{1:"rejected"}}
				11{1:2s 2:"sent" 3{1:"sluice.to" 2{1:"worker"}} 3{1:"sluice.link" 2{1:"l1"}}}
				15{2:"the receiver has rejected the message" 3:2}}
			2{1:"0123456789abcdef" 2:"span-two" 5:"route r" 6:1 7:4s 8:5s
				9{1:"messaging.system" 2{1:"amqp"}} 9{1:"messaging.destination.name" 2{1:"r"}} 9{1:"messaging.message.envelope.size" 2{3:1}}
				9{1:"sluice.from" 2{1:"B"}}}}}`), " ")
		if got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	})
}

func TestSpansAreBatched(t *testing.T) {
	for _, c := range []struct {
		recorded, batch int
		wait            time.Duration
		lost            uint64
	}{{511, 511, time.Second, 0}, {512, 512, 0, 0}, {4099, 4096, 0, 3}} {
		synctest.Test(t, func(t *testing.T) {
			e := New("http://collector", "R", zerolog.Nop())
			for range c.recorded {
				e.Record(new(links.Trail))
			}
			began := time.Now()
			batch, more := e.next(t.Context())
			if _, lost := e.Counts(); len(batch) != c.batch || !more || time.Since(began) != c.wait || lost != c.lost {
				t.Errorf("%+v: %d spans after %v, %d lost, more %t", c, len(batch), time.Since(began), lost, more)
			}
			ctx, stop := context.WithCancel(t.Context())
			stop()
			if batch, more = e.next(ctx); len(batch) != 0 || more {
				t.Errorf("%d spans at the end, more %t", len(batch), more)
			}
		})
	}
}

func TestRunSendsTheRestAtShutdown(t *testing.T) {
	requests := 0
	defer func(old http.RoundTripper) { http.DefaultTransport = old }(http.DefaultTransport)
	http.DefaultTransport = collector(func(w http.ResponseWriter, _ *http.Request) {
		requests++
		_, _ = w.Write([]byte(twoRejected))
	})
	ctx, stop := context.WithCancel(t.Context())
	stop()
	e := New("http://collector", "R", zerolog.Nop())
	e.Run(ctx) // without spans there is no request
	for range 3 {
		e.Record(new(links.Trail))
	}
	e.Run(ctx)
	if sent, lost := e.Counts(); sent != 1 || lost != 2 || requests != 1 {
		t.Errorf("%d spans sent and %d lost in %d requests", sent, lost, requests)
	}
	if sent, lost := (*Exporter)(nil).Counts(); sent+lost != 0 {
		t.Errorf("without an exporter, %d spans are sent and %d lost", sent, lost)
	}
}

func TestOnlyChangesOfTheCollectorAreLogged(t *testing.T) {
	var log strings.Builder
	e := New("http://collector", "R", zerolog.Nop())
	e.log = zerolog.New(&log)
	for _, err := range []error{nil, errors.New("first"), errors.New("second"), nil, nil} {
		e.report(err)
	}
	const want = `{"level":"warn","error":"first","collector":"http://collector/v1/traces","message":"traces may be lost: the collector does not accept them"}
{"level":"info","collector":"http://collector/v1/traces","message":"the collector accepts traces again"}
`
	if log.String() != want {
		t.Errorf("the log has\n%s", log.String())
	}
}

func TestErrorInProtobufIsDecoded(t *testing.T) {
	_, log := exportThree(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/x-protobuf")
		w.WriteHeader(http.StatusBadRequest)
		_, _ = w.Write([]byte("\x1a\x07details\x10\x03\x12\x08bad span")) // another field, and then the right one with a wrong type
	})
	if !strings.Contains(log, `400 Bad Request: bad span"`) {
		t.Errorf("the log has %s", log)
	}
}

func TestUnusableVariablesAreIgnored(t *testing.T) {
	for value, want := range map[string]time.Duration{"": 10 * time.Second, "250": 250 * time.Millisecond, "0": 10 * time.Second, "soon": 10 * time.Second} {
		t.Setenv("OTEL_EXPORTER_OTLP_TIMEOUT", "")
		t.Setenv("OTEL_EXPORTER_OTLP_TRACES_TIMEOUT", value)
		if e := New("http://collector", "R", zerolog.Nop()); e.timeout != want {
			t.Errorf("%q gives the timeout %v, want %v", value, e.timeout, want)
		}
	}
	t.Setenv("PAIRS", "=nameless,binary=%ff,a=1")
	if got := fmt.Sprint(New("http://collector", "R", zerolog.Nop()).pairs("PAIRS")); got != "map[a:1]" {
		t.Errorf("the pairs are %s", got)
	}
}
