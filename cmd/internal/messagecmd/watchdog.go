package messagecmd

import (
	"context"
	"time"

	goamqp "github.com/Azure/go-amqp"
)

// abandonAfter is how long a cancelled send may take to return before its connection is closed.
const abandonAfter = time.Second

// closeIfStuck closes conn unless returned is called within abandonAfter of the end of ctx. go-amqp ignores the context while
// the rest of a large message waits for the session window, so nothing else would end such a send.
func closeIfStuck(ctx context.Context, conn *goamqp.Conn) (returned func()) {
	done := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		select {
		case <-done:
		case <-time.After(abandonAfter):
			_ = conn.Close()
		}
	})
	return func() {
		stop()
		close(done)
	}
}

// watch calls expired once n has not changed for timeout, unless ctx is done
// before.
func watch(ctx context.Context, timeout time.Duration, n func() uint64, expired func()) {
	// Looking ten times in the period makes it at most a tenth too long.
	ticker := time.NewTicker(max(timeout/10, time.Millisecond))
	defer ticker.Stop()
	last := n()
	since := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-ticker.C:
			if current := n(); current != last {
				last, since = current, now
			} else if now.Sub(since) >= timeout {
				expired()
				return
			}
		}
	}
}
