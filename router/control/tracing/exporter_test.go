package tracing

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"sluice/links"
)

// Spans count as sent only if the collector has taken them. Whatever it does instead, the router goes on and stops in time.
func TestCollectorsThatFail(t *testing.T) {
	for name, test := range map[string]struct {
		answer http.HandlerFunc
		sent   uint64
	}{
		"well":     {func(http.ResponseWriter, *http.Request) {}, 3},
		"an error": {func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) }, 0},
		"it has moved": {func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				http.Redirect(w, r, "/elsewhere", http.StatusMovedPermanently)
			}
		}, 0},
		"it hangs up": {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, 0},
		"an answer without end": {func(w http.ResponseWriter, r *http.Request) {
			for r.Context().Err() == nil {
				w.Write(make([]byte, 1<<16))
			}
		}, 3},
		"no answer": {func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			asked := make(chan struct{}, 10)
			s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				r.Body.Read(make([]byte, 1<<16)) // or the server does not see that the client has gone
				asked <- struct{}{}
				test.answer(w, r)
			}))
			defer s.Close()
			e := New(s.URL, "R", zerolog.Nop())
			for range 3 {
				e.Record(new(links.Trail))
			}
			ctx, stop := context.WithCancel(t.Context())
			done := make(chan struct{})
			go func() { e.Run(ctx); close(done) }()
			<-asked
			if name != "no answer" && name != "it hangs up" { // those are retried until the router stops
				for sent, lost := e.Counts(); sent+lost == 0; sent, lost = e.Counts() {
					time.Sleep(time.Millisecond)
				}
			}
			stop()
			<-done
			if sent, lost := e.Counts(); sent != test.sent || sent+lost != 3 {
				t.Errorf("%d spans are sent and %d lost, want %d sent of 3", sent, lost, test.sent)
			}
		})
	}
}
