package listen

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/rs/zerolog"
)

// connectorLines returns the lines of a connector's log without their random pauses.
func connectorLines(t *testing.T, log *bytes.Buffer) (lines []string) {
	t.Helper()
	for d := json.NewDecoder(log); d.More(); {
		var l struct{ Level, Connector, Address, Error, Next, Message string }
		if err := d.Decode(&l); err != nil {
			t.Fatal(err)
		}
		lines = append(lines, fmt.Sprintf("%s %s %s>%s: %s: %s", l.Level, l.Connector, l.Address, l.Next, l.Message, l.Error))
	}
	return lines
}

func TestConnectorExplainsEachFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		expected := errors.New("expected")
		c := &Connector{
			Name: "c", Sockets: dialler(func(string) bool { return true }), Place: Place{Address: "a:1"}, Log: zerolog.New(&log),
			Expected: func(err error) bool { return err == expected },
		}
		ends := []struct {
			opened, itself bool
			err            error
		}{{err: expected}, {err: expected}, {err: io.EOF}, {opened: true, err: io.EOF}, {opened: true}, {opened: true, itself: true}}
		var states []string
		c.Serve = func(_ context.Context, _ Place, p Peer) (bool, error) {
			_ = p.Conn.Close()
			s := c.Status()
			states = append(states, fmt.Sprintf("%s self=%v: %.26s", s.State, s.ReachedSelf, s.Text))
			if len(ends) == 0 {
				c.End()
				return true, errors.New("no failure after End")
			}
			end := ends[0]
			if ends = ends[1:]; end.itself {
				c.Itself()
			}
			return end.opened, end.err
		}
		c.Run(t.Context())
		if diff := cmp.Diff([]string{
			"info c a:1>: connection failed: expected",
			"info c a:1>: connection failed 2 times in a row: expected",
			"warn c a:1>: connection failed 3 times in a row: the peer closed the connection before the AMQP handshake; " + otherPort,
			"warn c a:1>: connection failed 4 times in a row: " + errGone.Error(),
			"debug c a:1>: connection failed 5 times in a row: the peer closed the connection",
			"debug c a:1>: connection failed 6 times in a row: the connection leads back to this router",
		}, connectorLines(t, &log)); diff != "" {
			t.Errorf("log (-want +got):\n%s", diff)
		}
		if diff := cmp.Diff([]string{
			"CONNECTING self=false: ",
			"CONNECTING self=false: expected",
			"CONNECTING self=false: expected",
			"CONNECTING self=false: the peer closed the connec",
			fmt.Sprintf("CONNECTING self=false: %.26s", errGone),
			"CONNECTING self=false: the peer closed the connec",
			"CONNECTING self=true: the connection leads back ",
		}, states); diff != "" {
			t.Errorf("states during the attempts (-want +got):\n%s", diff)
		}
	})
}

func TestConnectorRestsWhileUnneeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		var reason atomic.Value
		c := &Connector{
			Name: "c", Sockets: dialler(func(string) bool { return true }), Place: Place{Address: "a:1"}, Log: zerolog.New(&log),
			Unneeded: func() string { return reason.Load().(string) },
		}
		c.Serve = func(ctx context.Context, _ Place, p Peer) (bool, error) {
			<-ctx.Done()
			return false, p.Conn.Close()
		}
		ctx, cancel := context.WithCancel(t.Context())
		reason.Store("one")
		done := make(chan struct{})
		go func() {
			defer close(done)
			c.Run(ctx)
		}()
		time.Sleep(time.Second / 2)
		for _, step := range [][2]string{{"one", "UNNEEDED one"}, {"two", "UNNEEDED two"}, {"", "CONNECTING the peer has not accepted the login yet"}} {
			reason.Store(step[0])
			time.Sleep(3 * time.Second)
			if s := c.Status(); s.State+" "+s.Doing != step[1] {
				t.Errorf("with the reason %q: got %+v, want %s", step[0], s, step[1])
			}
		}
		cancel()
		<-done
		want := []string{"info c a:1>: the router does not use this connector: one: ", "info c a:1>: the router does not use this connector: two: "}
		if diff := cmp.Diff(want, connectorLines(t, &log)); diff != "" {
			t.Errorf("log (-want +got):\n%s", diff)
		}
	})
}
