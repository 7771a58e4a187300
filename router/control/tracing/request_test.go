package tracing

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"sluice/links"
)

type collector http.HandlerFunc

func (c collector) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	c(w, r)
	return w.Result(), nil
}

func exportThree(t *testing.T, c collector) (accepted uint64, log string) {
	var b strings.Builder
	e := New("http://collector", "R", zerolog.New(&b))
	accepted = e.export(t.Context(), &http.Client{Transport: c}, []*links.Trail{{}, {}, {}})
	return accepted, b.String()
}

const twoRejected = "\x0a\x09\x08\x02\x12\x05quota"

func TestRetries(t *testing.T) {
	for _, test := range []struct {
		status           int
		retryAfter, body string
		requests         int
		accepted         uint64
		wait             time.Duration
		log              string
	}{
		{429, "7", "", 2, 3, 7 * time.Second, "429"},
		{502, "", "", 2, 3, minBackoff / 2, "502"},
		{503, "Sat, 01 Jan 2000 00:00:20 GMT", "", 2, 3, 20 * time.Second, "again"},
		{504, "soon", "", 2, 3, minBackoff / 2, "504"},
		{503, "3600", "", 1, 0, maxRetryTime, "503"},
		{400, "1", "bad span", 1, 0, 0, "bad span"},
		{500, "", "", 1, 0, 0, "500"},
		{200, "", twoRejected, 1, 1, 0, "2 of 3 spans rejected: quota"},
	} {
		synctest.Test(t, func(t *testing.T) {
			requests, start := 0, time.Now()
			accepted, log := exportThree(t, func(w http.ResponseWriter, _ *http.Request) {
				if requests++; requests == 1 {
					w.Header().Set("Retry-After", test.retryAfter)
					w.WriteHeader(test.status)
					_, _ = io.WriteString(w, test.body)
				}
			})
			waited := time.Since(start)
			if requests != test.requests || accepted != test.accepted || waited < test.wait || waited > test.wait+minBackoff || !strings.Contains(log, test.log) {
				t.Errorf("%+v: %d requests, %d accepted after %v: %s", test, requests, accepted, waited, log)
			}
		})
	}
}

func TestTracesURL(t *testing.T) {
	for path, want := range map[string]string{
		"": "/v1/traces", "/": "/v1/traces", "/v1/traces": "/v1/traces", "/v1/traces/": "/v1/traces", "/otlp?tenant=a": "/otlp/v1/traces?tenant=a",
	} {
		if got := tracesURL("http://c" + path).RequestURI(); got != want {
			t.Errorf("%q: got %s, want %s", path, got, want)
		}
	}
}

func TestEnvironment(t *testing.T) {
	t.Setenv("OTEL_SERVICE_NAME", "gateway")
	t.Setenv("OTEL_RESOURCE_ATTRIBUTES", "service.name=overridden, k8s.pod.name=pod%2C7")
	t.Setenv("OTEL_EXPORTER_OTLP_HEADERS", "authorization=general")
	t.Setenv("OTEL_EXPORTER_OTLP_TRACES_HEADERS", "authorization=Bearer%20a==,hunter2")
	t.Setenv("OTEL_EXPORTER_OTLP_COMPRESSION", "gzip")
	accepted, log := exportThree(t, func(_ http.ResponseWriter, r *http.Request) {
		z, err := gzip.NewReader(r.Body)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(z)
		for text, want := range map[string]bool{"gateway": true, "pod,7": true, "overridden": false} {
			if bytes.Contains(body, []byte(text)) != want {
				t.Errorf("%q in the request: want %v", text, want)
			}
		}
		if got := r.Header.Get("Authorization"); got != "Bearer a==" {
			t.Errorf("Authorization: %s", got)
		}
	})
	if accepted != 3 || !strings.Contains(log, "entry 2 of") || strings.Contains(log, "hunter2") {
		t.Errorf("%d accepted: %s", accepted, log)
	}
}

func FuzzResponse(f *testing.F) {
	f.Add([]byte(twoRejected))
	f.Fuzz(func(t *testing.T, data []byte) {
		if r := partialSuccess(data, 3); r.accepted > 3 || (r.err == nil) != (r.accepted == 3) {
			t.Errorf("%+v", r)
		}
	})
}
