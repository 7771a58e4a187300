package web

import (
	"bytes"
	"context"
	"errors"
	stdlog "log"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"
)

// Deadlines of HTTP requests: what is served is small, and nobody may hold a
// connection by sending or reading slowly.
const (
	headerTimeout = 5 * time.Second
	writeTimeout  = 30 * time.Second
	idleTimeout   = 60 * time.Second
)

// mostIdle is how many connections there may be, besides WebSockets, before those are closed that wait for another request. Each costs
// 20 KB, and needs no login.
const mostIdle = 500

// keepFew returns what a server tells the states of its connections, so that few are idle.
func keepFew(s *http.Server) func(net.Conn, http.ConnState) {
	var open atomic.Int64
	return func(_ net.Conn, state http.ConnState) {
		switch state {
		case http.StateNew:
			open.Add(1)
		case http.StateIdle:
			if open.Load() > mostIdle {
				s.SetKeepAlivesEnabled(false) // which closes all that are idle
				s.SetKeepAlivesEnabled(true)
			}
		case http.StateClosed, http.StateHijacked:
			open.Add(-1)
		}
	}
}

// complaints logs what net/http says of single connections.
type complaints struct{ log zerolog.Logger }

func (c complaints) Write(line []byte) (int, error) {
	n := len(line)
	line = bytes.TrimSpace(line)
	if bytes.HasSuffix(line, []byte(": EOF")) { // a probe of the port
		c.log.Debug().Msg(string(line))
	} else {
		c.log.Warn().Msg(string(line))
	}
	return n, nil
}

// Serve serves on l until ctx is done, and returns when no request is being
// answered any more. Connections that were made a WebSocket are not waited for.
func Serve(ctx context.Context, l net.Listener, h http.Handler, log zerolog.Logger) error {
	srv := &http.Server{
		Handler:           h,
		ConnContext:       withConn,
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       headerTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    16 << 10,
		ErrorLog:          stdlog.New(complaints{log}, "", 0),
	}
	srv.ConnState = keepFew(srv)
	closed := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(closed)
		sctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		if srv.Shutdown(sctx) != nil {
			srv.Close()
		}
	})
	if err := srv.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		log.Error().Err(err).Msg("the HTTP listener has failed")
		if stop() {
			srv.Close()
			return err
		}
	}
	<-closed
	return nil
}
