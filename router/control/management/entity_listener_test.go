package management

import (
	"fmt"
	"slices"
	"testing"

	"sluice/amqp/encoding"
	"sluice/router/control/config"
)

func TestListener_InitialCredit(t *testing.T) {
	f := newFake(t)
	d := NewDesk(f)
	request := func(operation string, body any) (int32, string, any) {
		return ask(t, d, m("operation", operation, "type", "org.apache.qpid.dispatch.listener", "name", "strict"), body)
	}
	if status, text, _ := request("CREATE", m("host", "127.0.0.1", "port", "5999", "initialCredit", int32(-1))); status != 400 {
		t.Errorf("negative value: %d %s", status, text)
	}
	if status, text, _ := request("CREATE", m("host", "127.0.0.1", "port", "5999", "initialCredit", int32(3))); status != 201 {
		t.Fatalf("CREATE: %d %s", status, text)
	}
	if l, _ := f.ListenerWhere(func(l *config.Listener) bool { return l.Name == "strict" }); l.InitialCredit != 3 {
		t.Errorf("the listener has InitialCredit %d, want 3", l.InitialCredit)
	}
	_, _, answer := request("READ", m())
	if !slices.ContainsFunc(answer.(encoding.Map), func(e encoding.MapEntry) bool { return e.Key == "initialCredit" && fmt.Sprint(e.Value) == "3" }) {
		t.Errorf("READ: %s", show(answer))
	}
}
