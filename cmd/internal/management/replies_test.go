package management

import (
	"context"
	"errors"
	"io"
	"testing"

	goamqp "github.com/Azure/go-amqp"
)

func TestOnlyA2xxStatusIsASuccess(t *testing.T) {
	for code, want := range map[any]bool{nil: false, "200": false, int32(199): false, int32(200): true, uint32(299): true, int32(300): false} {
		if _, err := reply(&goamqp.Message{ApplicationProperties: map[string]any{"statusCode": code}}); (err == nil) != want {
			t.Errorf("status %#v: got %v", code, err)
		}
	}
}

func TestInterruptionHidesTheErrorOfALink(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := noLink(ctx, io.EOF); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

// A request that fails late must not drop the link that another request has attached meanwhile.
func TestOnlyTheFailedLinkIsDropped(t *testing.T) {
	failed, current := new(goamqp.Sender), new(goamqp.Sender)
	c := &Client{senders: map[string]*sender{"a": {link: current}}}
	c.drop("b", failed)
	if c.drop("a", failed); len(c.senders) != 1 {
		t.Fatal("the current link was dropped")
	}
	if c.drop("a", current); len(c.senders) != 0 {
		t.Error("the failed link stays in use")
	}
}
