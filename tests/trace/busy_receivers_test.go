package trace

import (
	"bytes"
	"encoding/json"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/raw"
)

// verdictAt returns the status and the reason of the first step with a name.
func (s pathStep) verdictAt(name string) string {
	if s.Name == name {
		return s.Status + ": " + s.Reason
	}
	for _, below := range s.Steps {
		if v := below.verdictAt(name); v != "" {
			return v
		}
	}
	return ""
}

func wantVerdict(t *testing.T, at *bubble.Router, address, name, want string) {
	t.Helper()
	var r struct{ Path pathStep }
	text := newCourier(t, at).trace(to(address)).JSON
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		t.Fatal(err)
	}
	if got := r.Path.verdictAt(name); got != want {
		t.Errorf("%s at %s: got %q, want %q in %s", name, address, got, want, text)
	}
}

// clog attaches a receiver that has credit but does not read, and sends to it until the sender has to wait.
func clog(t *testing.T, from, at *bubble.Router, address string) {
	c := dial(t, at, "deaf")
	c.MustSession().MustReceiver(address, raw.ReceiverOptions{Credit: 1000})
	at.Mesh().Soon()
	c.Pause()
	out := dial(t, from, "sender").MustSession().MustSender(address, raw.SenderOptions{})
	message := amqptest.Message(make([]byte, 15_000))
	for synctest.Wait(); out.Credit() > 0 && out.Result().Sent < 200; synctest.Wait() {
		if err := out.Send(message, true); err != nil {
			t.Fatal(err)
		}
	}
}

func TestPathsToReceiversThatDoNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{Addresses: []config.Address{{Prefix: "all", Distribution: config.Multicast, MulticastPatience: time.Second}}})
		clog(t, r, r, "work")
		wantVerdict(t, r, "work", "deaf", "waits: it does not read fast enough")
		clog(t, r, r, "all/x")
		dial(t, r, "ready").MustSession().MustReceiver("all/x", raw.ReceiverOptions{Credit: 1000})
		time.Sleep(5 * time.Second)
		wantVerdict(t, r, "all/x", "deaf", "skipped: it is skipped as too slow")
		wantVerdict(t, r, "all/x", "ready", "delivered: ")
	})
}

// A worker counts as occupied only while a worker at another router competes with it.
func TestPathsToAReceiverOfALargeMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A", "B").Line()
		a := m.Router("A")
		receive(t, a, "worker", "large", "", 10)
		receive(t, m.Router("B"), "competitor", "large", "", 0)
		out := dial(t, a, "sender").MustSession().MustSender("large", raw.SenderOptions{})
		m.Settle()
		rest, w := io.Pipe()
		t.Cleanup(func() { _ = w.Close() })
		go func() { _ = out.Stream(8<<20, io.MultiReader(bytes.NewReader(make([]byte, 6<<20)), rest), true) }()
		time.Sleep(3500 * time.Millisecond)
		wantVerdict(t, a, "large", "worker", "waits: it is receiving a large message")
	})
}
