package tracing

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"sluice/links"
	"sluice/router/control/auth"
)

const (
	minBackoff   = time.Second
	maxBackoff   = 8 * time.Second
	maxRetryTime = time.Minute // for one batch
	flushTimeout = time.Second // at shutdown
	maxResponse  = 64 << 10
)

// Fields of ExportTraceServiceResponse, ExportTracePartialSuccess and google.rpc.Status.
const (
	responsePartialSuccess protowire.Number = 1
	partialRejectedSpans   protowire.Number = 1
	partialErrorMessage    protowire.Number = 2
	rpcStatusMessage       protowire.Number = 2
)

// A result is the outcome of one request.
type result struct {
	accepted   uint64
	err        error // why not all spans were accepted
	retryable  bool
	retryAfter time.Duration
}

// export sends a batch, with the retries that OTLP/HTTP asks for, and returns how many spans were
// accepted. Once ctx is done it makes one last attempt.
func (e *Exporter) export(ctx context.Context, client *http.Client, batch []*links.Trail) uint64 {
	body := e.encode(batch)
	spans := uint64(len(batch))
	if e.headers.Get("Content-Encoding") == "gzip" {
		body = compress(body)
	}
	deadline := time.Now().Add(maxRetryTime)
	for backoff := minBackoff; ctx.Err() == nil; backoff = min(2*backoff, maxBackoff) {
		r := e.post(ctx, client, body, spans)
		if r.retryable && ctx.Err() != nil {
			break
		}
		e.report(r.err)
		if !r.retryable {
			return r.accepted
		}
		select {
		case <-ctx.Done():
		case <-time.After(max(min(r.retryAfter, maxRetryTime), backoff/2+rand.N(backoff/2))):
		}
		if !time.Now().Before(deadline) {
			return 0
		}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), flushTimeout)
	defer cancel()
	r := e.post(ctx, client, body, spans)
	e.report(r.err)
	return r.accepted
}

// report logs when exports begin to fail and when they recover.
func (e *Exporter) report(err error) {
	switch {
	case err != nil && !e.failing:
		e.log.Warn().Err(err).Str("collector", auth.RedactURLs(e.url.String())).Msg("traces may be lost: the collector does not accept them")
	case err == nil && e.failing:
		e.log.Info().Str("collector", auth.RedactURLs(e.url.String())).Msg("the collector accepts traces again")
	}
	e.failing = err != nil
}

func compress(data []byte) []byte {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = w.Write(data) // a bytes.Buffer cannot fail
	_ = w.Close()
	return b.Bytes()
}

func (e *Exporter) post(ctx context.Context, client *http.Client, body []byte, spans uint64) result {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, e.url.String(), bytes.NewReader(body))
	if err != nil {
		return result{err: err}
	}
	req.Header = e.headers
	res, err := client.Do(req)
	if failure, ok := errors.AsType[*url.Error](err); ok {
		err = failure.Err // without the URL, whose user name and query may be secret
	}
	if err != nil {
		return result{err: err, retryable: true}
	}
	defer func() { _ = res.Body.Close() }()
	reply, _ := io.ReadAll(io.LimitReader(res.Body, maxResponse)) // the status decides if the body is cut short
	if res.StatusCode/100 == 2 {
		return partialSuccess(reply, spans)
	}
	if res.Header.Get("Content-Type") == "application/x-protobuf" {
		reply, _ = protowire.ConsumeBytes(field(reply, rpcStatusMessage, protowire.BytesType))
	}
	r := result{err: errors.New(res.Status)}
	if reply = bytes.TrimSpace(reply); len(reply) > 0 {
		r.err = fmt.Errorf("%s: %.500s", res.Status, reply)
	}
	switch res.StatusCode {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		r.retryable, r.retryAfter = true, retryAfter(res.Header.Get("Retry-After"))
	}
	return r
}

// partialSuccess reads a successful response, which may still reject spans. Those must not be resent.
func partialSuccess(response []byte, spans uint64) result {
	partial, _ := protowire.ConsumeBytes(field(response, responsePartialSuccess, protowire.BytesType))
	rejected, _ := protowire.ConsumeVarint(field(partial, partialRejectedSpans, protowire.VarintType))
	if rejected = min(rejected, spans); rejected == 0 {
		return result{accepted: spans}
	}
	reason, _ := protowire.ConsumeBytes(field(partial, partialErrorMessage, protowire.BytesType))
	return result{accepted: spans - rejected, err: fmt.Errorf("%d of %d spans rejected: %.500s", rejected, spans, reason)}
}

// field returns the encoded value of a protobuf field, or nil.
func field(m []byte, number protowire.Number, wireType protowire.Type) []byte {
	for {
		n, t, size := protowire.ConsumeField(m)
		if size < 0 {
			return nil
		}
		if n == number && t == wireType {
			_, _, tag := protowire.ConsumeTag(m)
			return m[tag:size]
		}
		m = m[size:]
	}
}

// retryAfter parses a number of seconds or an HTTP date.
func retryAfter(header string) time.Duration {
	if seconds, err := strconv.ParseUint(header, 10, 31); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if date, err := http.ParseTime(header); err == nil {
		return time.Until(date)
	}
	return 0
}
