package transport

import (
	"testing"

	"sluice/amqp/frames"
	"sluice/amqp/messaging"
)

// A flowWatcher is a link that calls a function for each flow.
type flowWatcher struct {
	Sending
	onFlow func()
}

func (l flowWatcher) Flow(*frames.Flow) error {
	l.onFlow()
	return nil
}

// The sender's connection runs in parallel, and may pass on the credit as soon as the link has seen the flow.
func TestFlow_FollowsTheReleaseToTheSendersConnection(t *testing.T) {
	sender := &Session{conn: NewConn(Config{}, nil, nil), state: sessionMapped}
	receiver := &Session{conn: NewConn(Config{}, nil, nil), state: sessionMapped}
	posts := 0
	e := &Endpoint{session: receiver, state: attached, link: flowWatcher{onFlow: func() { posts = len(sender.conn.inbox) }}}
	receiver.conn.Settle(sender, 0, 1, true, messaging.Released)
	if err := e.handleFlow(&frames.Flow{}); err != nil || posts != 1 {
		t.Errorf("at the flow, the sender's connection has %d posts, want the release (error: %v)", posts, err)
	}
}
