package management

import (
	"testing"

	"github.com/rs/zerolog"

	"sluice/amqp/transport"
)

func TestOnlyAPanicInAReadIsContained(t *testing.T) {
	a := NewAgent(newFake(t), nil, zerolog.Nop())
	a.desk.router, a.desk.byName = nil, nil // so that requests panic
	a.Faults = &transport.FaultRecorder{Log: func(string, []byte) {}}
	if r := a.consult(&request{operation: "GET-MGMT-NODES"}); r.status != statusInternalError || a.Faults.Count() != 1 {
		t.Errorf("status %d, %d errors", r.status, a.Faults.Count())
	}
	defer func() {
		if recover() == nil {
			t.Error("a panic in a change was contained")
		}
	}()
	a.consult(&request{operation: "UPDATE", typ: "connection", identity: "1", hasIdentity: true})
}
