package web

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/rs/zerolog"
)

func TestDocumentationPages(t *testing.T) {
	o := options()
	o.Alerts = func(name string) string { return map[string]string{"": "all\n", "Lost": "one\n"}[name] }
	o.Guide = func(name string) string { return map[string]string{"stat": "# Stat\n"}[name] }
	o.SearchGuide = func(query string) string { return map[string]string{"a b": "- found\n"}[query] }
	h := Handler(o)
	const index = `200 text/plain sluice, AMQP 1.0 router R

/healthz   answers 200 while the router process runs
/readyz    answers 200 if clients can use the router, or else 503 and the reason
/metrics   metrics for Prometheus
/alerts    the meaning of each alert, and what to do
/console/  web console, for browsers
any path   AMQP 1.0 over WebSocket, with the subprotocol amqp
`
	for path, answer := range map[string]string{
		"/":                         index,
		"/index.html":               index,
		"/alerts":                   "200 text/plain all\n",
		"/alerts/Lost":              "200 text/plain one\n",
		"/alerts/x":                 "404 text/plain there is no alert x; see /alerts for all alerts\n",
		"/console/guide/stat":       "200 text/markdown # Stat\n",
		"/console/guide?search=a+b": "200 text/markdown - found\n",
		"/console/guide?search=x":   "404 text/plain nothing in the guide matches\n",
		"/console/guide/x":          "404 text/plain the guide has no such chapter\n",
	} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest("GET", path, nil))
		want(t, fmt.Sprint(w.Code, " ", strings.TrimSuffix(w.Header().Get("Content-Type"), "; charset=utf-8"), " ", w.Body), answer)
	}
	if w := get(h, "GET", "/console/"); w.Code != http.StatusOK {
		t.Errorf("the console answers %d", w.Code)
	}
}

func TestBrowsersAreSentToTheConsole(t *testing.T) {
	without := options()
	without.AMQP = nil
	for _, c := range []struct {
		options      Options
		path, answer string
	}{{options(), "/", "302 console/"}, {options(), "/index.html", "200 "}, {without, "/", "200 "}} {
		w, r := httptest.NewRecorder(), httptest.NewRequest("GET", c.path, nil)
		r.Header.Set("Accept", "text/html,*/*")
		Handler(c.options).ServeHTTP(w, r)
		want(t, fmt.Sprint(w.Code, " ", w.Header().Get("Location")), c.answer)
	}
}

func TestPortProbesAreNoWarnings(t *testing.T) {
	for line, level := range map[string]string{"TLS handshake error: EOF": "debug", "TLS handshake error: bad certificate": "warn"} {
		var log strings.Builder
		if n, err := (complaints{zerolog.New(&log)}).Write([]byte(line + "\n")); n != len(line)+1 || err != nil {
			t.Errorf("Write returns %d, %v", n, err)
		}
		want(t, log.String(), `{"level":"`+level+`","message":"`+line+`"}`+"\n")
	}
}

// A brokenListener cannot accept connections.
type brokenListener struct{ net.Listener }

func (brokenListener) Accept() (net.Conn, error) { return nil, net.ErrClosed }
func (brokenListener) Close() error              { return nil }

func TestServeReportsABrokenListener(t *testing.T) {
	var log strings.Builder
	err := Serve(t.Context(), brokenListener{}, http.NotFoundHandler(), zerolog.New(&log))
	if !errors.Is(err, net.ErrClosed) || !strings.Contains(log.String(), "the HTTP listener has failed") {
		t.Errorf("Serve returns %v, and logs %q", err, log.String())
	}
}
