package transaction

import (
	"fmt"
	"strings"
	"testing"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
)

// step is Work that writes down what happens to it.
type step struct {
	log             *[]string
	name            string
	unready, broken string
}

func (s step) Prepare() string { return s.unready }
func (s step) Rollback()       { *s.log = append(*s.log, "undo "+s.name) }
func (s step) Commit(done func(string)) {
	*s.log = append(*s.log, "do "+s.name)
	done(s.broken)
}

func TestEveryStateIsReachedAndCanEnd(t *testing.T) {
	reached := map[state]bool{active: true}
	for s := active; s < stateCount; s++ {
		if !reached[s] {
			t.Errorf("nothing leads to %v", s)
		}
		for e, next := range transitions[s] {
			if next != never && next < s {
				t.Errorf("%v leads back from %v to %v", event(e), s, next)
			}
			reached[next] = true
		}
		for _, e := range []event{partFailed, commitAsked, rolledBack} {
			if transitions[s][e] == never {
				t.Errorf("%v is forbidden when %v, but a peer can cause it at any time", e, s)
			}
		}
		if transitions[s][rolledBack] != over && transitions[s][completed] != over {
			t.Errorf("%v has no end", s)
		}
	}
	if transitions[failed][committed] != never {
		t.Error("a failed transaction can be committed")
	}
}

func TestCommit(t *testing.T) {
	for _, c := range []struct {
		name      string
		id        ID
		fail      string
		first     step
		work      string
		condition amqp.Condition
	}{
		{name: "succeeds", id: "b", work: "do 1, do 2"},
		{name: "after a failure", id: "b", fail: "why", work: "undo 1, undo 2", condition: amqp.CondTransactionRollback},
		{name: "work is not ready", id: "b", first: step{unready: "why"}, work: "undo 1, undo 2", condition: amqp.CondTransactionRollback},
		{name: "local work fails", id: newLocalID(), first: step{broken: "why"}, work: "do 1, undo 2", condition: amqp.CondTransactionRollback},
		{name: "work fails after the broker's commit", id: "b", first: step{broken: "why"}, work: "do 1, do 2", condition: amqp.CondInternalError},
	} {
		t.Run(c.name, func(t *testing.T) {
			var table Table
			var log []string
			x, _ := table.Declared(c.id, nil)
			c.first.log, c.first.name = &log, "1"
			x.Enlist(c.first)
			if c.fail != "" {
				x.Fail(c.fail)
				x.Fail("a later reason")
			}
			x.Enlist(step{log: &log, name: "2"})
			err := x.Prepare()
			if err == nil {
				x.Fail("too late")
				x.Commit(func(e *amqp.Error) { err = e })
			}
			x.Rollback()
			if got := strings.Join(log, ", "); got != c.work {
				t.Errorf("work: %s; want %s", got, c.work)
			}
			if (err == nil) != (c.condition == "") || err != nil && (err.Condition != c.condition || !strings.HasSuffix(err.Description, "why")) {
				t.Errorf("the client gets %v; want %q", err, c.condition)
			}
			if table.Find(c.id) != nil {
				t.Error("the transaction is still open")
			}
		})
	}
}

func TestTableIsBoundedAndEndsWithItsLinks(t *testing.T) {
	var table Table
	one, other := new(transport.Endpoint), new(transport.Endpoint)
	kept, _ := table.Declared("kept", other)
	if _, err := table.Declared("kept", one); err == nil {
		t.Error("an id is recorded twice")
	}
	for i := 1; i <= maxOpen; i++ {
		if _, err := table.Declared(ID(fmt.Sprint(i)), one); (err != nil) != (i == maxOpen) {
			t.Fatalf("with %d open: %v", i, err)
		}
	}
	table.LinkEnded(one)
	if len(table.open) != 1 || table.Of(State("kept", messaging.Accepted)) != kept {
		t.Errorf("%d transactions are left; want that of the other link", len(table.open))
	}
}

func TestLocalIDNeverGoesToBroker(t *testing.T) {
	var table Table
	x, _ := table.Declared(newLocalID(), nil)
	if table.ToBroker(State("broker's", messaging.Accepted), "q") != nil || !x.Active() {
		t.Error("a broker's transaction is refused")
	}
	state := State(x.ID(), messaging.Accepted)
	if table.ToBroker(state, "q") == nil || x.Prepare() == nil {
		t.Error("a local transaction may use a broker")
	}
	if x.Rollback(); table.ToBroker(state, "q") == nil {
		t.Error("the id goes on after the discharge")
	}
}
