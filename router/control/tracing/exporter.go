package tracing

import (
	"context"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"sluice/links"
)

const (
	mostWaiting = 4096        // spans; more are lost
	enough      = 512         // are sent at once
	longestWait = time.Second // until spans are sent
	patience    = 10 * time.Second
)

// An Exporter sends spans to a collector.
type Exporter struct {
	url      *url.URL
	headers  http.Header
	resource map[string]string // attributes of this router
	timeout  time.Duration     // of one request
	failing  bool              // the last request failed; belongs to Run
	log      zerolog.Logger

	mu     sync.Mutex
	trails []*links.Trail // that wait to be sent
	many   chan struct{}  // has an entry when there are enough

	sent, lost atomic.Uint64
}

// New returns an Exporter for the collector at an URL such as http://127.0.0.1:4318. The OTEL_* environment variables
// supply headers and resource attributes.
func New(collector, router string, log zerolog.Logger) *Exporter {
	e := &Exporter{url: tracesURL(collector), log: log, many: make(chan struct{}, 1)}
	e.readEnvironment(router)
	return e
}

// Record takes a Trail that has ended. It does not wait, and wakes nobody for a single one.
func (e *Exporter) Record(t *links.Trail) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.trails) == mostWaiting {
		e.lost.Add(1)
		return
	}
	if e.trails = append(e.trails, t); len(e.trails) == enough {
		select {
		case e.many <- struct{}{}:
		default:
		}
	}
}

// Counts returns how many spans the collector has accepted, and how many were lost. Without an Exporter both are 0.
func (e *Exporter) Counts() (sent, lost uint64) {
	if e == nil {
		return 0, 0
	}
	return e.sent.Load(), e.lost.Load()
}

// Run sends spans until ctx is done, and then what is left.
func (e *Exporter) Run(ctx context.Context) {
	client := &http.Client{Timeout: e.timeout, CheckRedirect: func(*http.Request, []*http.Request) error {
		return http.ErrUseLastResponse // a POST would become a GET, and whoever answers that gets no spans
	}}
	defer client.CloseIdleConnections()
	for more := true; more; {
		var batch []*links.Trail
		batch, more = e.next(ctx)
		if len(batch) == 0 {
			continue
		}
		accepted := e.export(ctx, client, batch)
		e.sent.Add(accepted)
		e.lost.Add(uint64(len(batch)) - accepted)
	}
}

// next waits for spans to send. It returns false with the last ones.
func (e *Exporter) next(ctx context.Context) (batch []*links.Trail, more bool) {
	select {
	case <-e.many:
	case <-time.After(longestWait):
	case <-ctx.Done():
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	batch, e.trails = e.trails, nil
	return batch, ctx.Err() == nil
}
