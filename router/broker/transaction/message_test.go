package transaction

import (
	"testing"
	"time"

	"sluice/amqp/messaging"
)

func TestMessage_Envelope(t *testing.T) {
	whole, err := (&messaging.Message{
		Header:     &messaging.Header{TTL: 1000, HasTTL: true},
		Properties: &messaging.Properties{To: "q", HasTo: true, UserID: []byte("ada")},
		Body:       "x",
	}).Append(nil)
	if err != nil {
		t.Fatal(err)
	}
	for at := 1; at < len(whole); at++ {
		e, refusal := (&message{frames: [][]byte{whole[:at], whole[at:]}}).envelope()
		if refusal != nil || string(e.To) != "q" || string(e.UserID) != "ada" || !e.expires {
			t.Errorf("split at %d: got %+v, %v", at, e, refusal)
		}
	}
	for name, test := range map[string]struct {
		m       message
		refused bool
	}{
		"empty":                {},
		"another format":       {m: message{format: 1, frames: [][]byte{whole}}},
		"malformed properties": {m: message{frames: [][]byte{{0, 0x53, 0x73, 0x41}}}},
		"malformed header":     {m: message{frames: [][]byte{{0, 0x53, 0x70, 0x41}}}, refused: true},
	} {
		if e, refusal := test.m.envelope(); (refusal != nil) != test.refused || e.To != nil || e.expires {
			t.Errorf("%s: got %+v, %v", name, e, refusal)
		}
	}
}

func TestTransaction_Waited(t *testing.T) {
	x := new(Transaction)
	x.pending.since = 3
	if got := x.Waited(10); got != 0 {
		t.Errorf("without a discharge: %v", got)
	}
	x.pending.then = func() {}
	if got := x.Waited(10); got != 7*time.Nanosecond {
		t.Errorf("with a discharge: %v", got)
	}
}

func TestTable_Of(t *testing.T) {
	x := new(Transaction)
	table, state := &Table{open: map[ID]*Transaction{"a": x}}, State("a", messaging.Accepted)
	if table.Of(state) != x || (*Table)(nil).Of(state) != nil {
		t.Error("the transaction is not found in its table only")
	}
	for _, s := range []messaging.DeliveryState{State("b", messaging.Accepted), messaging.Accepted, {Kind: state.Kind, Raw: state.Raw[:4]}} {
		if table.Of(s) != nil {
			t.Errorf("%v names a transaction", s)
		}
	}
}
