package messagecmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
	"sluice/cmd/internal/command/commandtest"
	"sluice/cmd/internal/management"
)

func TestFieldsOfATraceQuery(t *testing.T) {
	c := commandtest.Parse(t, Trace(), "--user alice --from 192.0.2.1 --groups staff --limit 7 --subject greeting q")
	got, err := traceQuery(c, "q", client.Options{URL: "amqp://host"})
	if err != nil {
		t.Fatal(err)
	}
	var m goamqp.Message
	encoded, _ := got["message"].([]byte)
	if err := m.UnmarshalBinary(encoded); err != nil || m.Properties == nil {
		t.Fatalf("the message is %+v, %v", m, err)
	}
	got["message"] = *m.Properties.Subject
	sameValues(t, "query", map[string]any{
		"address": "q", "anonymous": false, "message": "greeting", "limit": int32(7), "user": "alice", "vhost": "host", "host": "192.0.2.1", "groups": "staff",
	}, got)
}

func TestRefusalOfATraceQuestionIsPassedOn(t *testing.T) {
	sameValues(t, "codes", []int{403, 0}, []int{statusCode(fmt.Errorf("wrapped: %w", &management.StatusError{Code: 403})), statusCode(errors.New("other"))})
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		agents := &command.Agents{Options: client.Options{URL: "amqp://a", ContainerID: "test"}, Timeout: time.Second}
		defer agents.Close()
		c, err := agents.Connect(s.ctx)
		if err != nil {
			t.Fatal(err)
		}
		answer := askTrace(s.ctx, agents.Here(c), "not a question")
		if failure, _ := answer["failure"].(string); answer["status"] != int32(400) || !strings.HasPrefix(failure, "400 Bad Request") {
			t.Errorf("got %v", answer)
		}
	})
}

func TestHeaderLinesWithoutProperties(t *testing.T) {
	got := []string{
		headerLines(&goamqp.Message{Header: &goamqp.MessageHeader{Priority: 4}}),
		headerLines(&goamqp.Message{Header: &goamqp.MessageHeader{Durable: true, Priority: 9, DeliveryCount: 2, TTL: time.Minute}}),
	}
	sameValues(t, "lines", []string{"durable: false\npriority: 4\ndelivery-count: 0\n", "durable: true\npriority: 9\ndelivery-count: 2\nttl: 1m0s\n"}, got)
}

// A report has no rates if no time has passed, and no latency without a sample.
func TestReportOfAnInstant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &reporter{start: time.Now()}
		r.count(2, 10)
		for _, h := range []*histogram{nil, {}} {
			sameValues(t, "report", summary{Type: "report", Messages: 2, Bytes: 10}, r.summary(h))
		}
	})
}

func TestInterruptedBenchReportsNoLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stderr strings.Builder
		b := &benching{reporter: &reporter{verb: "received", stderr: &stderr, start: time.Now()}}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		exit := commandtest.ExitOf(b.conclude(ctx, nil, []*pair{{sent: 5}}))
		sameValues(t, "output", "received 0 messages (0 B)\n4: interrupted after 0 messages", stderr.String()+exit)
	})
}

func TestTimeOfTheArrivalIsTheLatency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiving{reporter: new(reporter), outcome: outcomeHeld}
		r.meter.In.Add(1 << 20)
		m := &goamqp.Message{Value: "abc", Properties: &goamqp.MessageProperties{CreationTime: new(time.Now().Add(-time.Second))}}
		if err := r.take(t.Context(), nil, client.Received{Message: m}); err != nil {
			t.Fatal(err)
		}
		sameValues(t, "latency, bytes counted, bytes under way", []any{time.Second, uint64(3), uint64(0)}, []any{r.latency.max, r.reporter.bytes.Load(), r.under()})
	})
}
