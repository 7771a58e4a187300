package main

import (
	"bytes"
	"fmt"
	"net"
)

// A jetStreamClient uses a stream of NATS JetStream as a work queue. Each message that it sends is acknowledged by the server, and it
// acknowledges each that it receives.
type jetStreamClient struct {
	natsClient
	inbox       string // for the server's answers
	awaitsReply bool   // to a request of the JetStream API
}

func newJetStreamClient(conn net.Conn, o clientOptions) (client, error) {
	c := new(jetStreamClient)
	c.onAnswer = c.handleAnswer
	receive := o.onMessage
	o.onMessage = func(_ client, payload []byte, replyTo string) {
		c.mu.Lock()
		c.out = append(append(append(c.out, "PUB "...), replyTo...), " 0\r\n\r\n"...)
		c.mu.Unlock()
		receive(c, payload, "")
	}
	if err := c.connect(conn, o); err != nil {
		return nil, err
	}
	c.inbox = c.subscribeReplies()
	return c, nil
}

// subscribe creates a stream for each subject, and a consumer that pushes its messages to this client.
func (c *jetStreamClient) subscribe(subjects []string) {
	for _, s := range subjects {
		c.natsClient.subscribe([]string{"deliver." + s})
		c.request("STREAM.CREATE."+s, fmt.Sprintf(`{"name":%q,"subjects":[%[1]q],"retention":"workqueue","storage":"file"}`, s))
		c.request("CONSUMER.DURABLE.CREATE."+s+".worker", fmt.Sprintf(
			`{"stream_name":%q,"config":{"durable_name":"worker","deliver_subject":"deliver.%[1]s","ack_policy":"explicit","max_ack_pending":%d}}`,
			s, receiverCredit))
	}
}

func (c *jetStreamClient) request(subject, body string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.out = fmt.Appendf(c.out, "PUB $JS.API.%s %s %d\r\n%s\r\n", subject, c.inbox, len(body), body)
	c.awaitsReply = true
	c.awaitLocked(func() bool { return !c.awaitsReply })
}

func (c *jetStreamClient) handleAnswer(body []byte) error {
	if bytes.Contains(body, []byte(`"error"`)) {
		return fmt.Errorf("JetStream answers %s", body)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.awaitsReply {
		c.awaitsReply = false
	} else {
		c.acknowledgeLocked(1)
	}
	c.changed.Broadcast()
	return nil
}

func (c *jetStreamClient) awaitCredit() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.awaitLocked(c.isWindowOpenLocked)
}

func (c *jetStreamClient) send(m message) {
	if m.sequence != 0 { // a probe needs no acknowledgement
		m.replyTo = c.inbox
		c.mu.Lock()
		c.unacknowledged++
		c.mu.Unlock()
	}
	c.natsClient.send(m)
}
