package links

import (
	"reflect"
	"slices"
	"testing"

	"sluice/amqp/amqptest"
)

// waitingRun returns a pre-settled run of three messages that waits at its address, with every inherited property set.
func waitingRun(t *testing.T) (*crossing, *Delivery) {
	x := runs(t, nil)
	x.waits = true
	var transfers []any
	for id := range uint32(3) {
		transfer := amqptest.Transfer(0, id+1)
		transfer.Settled, transfer.HasSettled = true, true
		transfers = append(transfers, amqptest.With(transfer, textOf(id)))
	}
	x.from.write(transfers...)
	d := x.run
	if d.Len() != 3 {
		t.Fatalf("the run has %d messages", d.Len())
	}
	d.Redirect("subscription", "topic")
	d.Provenance, d.visited = Provenance{Origin: 7, Here: true}, map[string]struct{}{}
	d.routeHistory = routeHistory{onCredit: true, sentElsewhere: true, moves: 2, returnsLeft: 3}
	d.job, d.deadLetter, d.wholeness, d.cutThrough = plainJob, true, arrivedWhole, true
	d.flags.Or(lastingFlags | excused)
	return x, d
}

// differences returns the names of the inherited fields in which d and e differ.
func differences(d, e *Delivery) (names []string) {
	a, b := reflect.ValueOf(&d.inheritance).Elem(), reflect.ValueOf(&e.inheritance).Elem()
	value := func(of reflect.Value, f reflect.StructField) any {
		v := of.FieldByIndex(f.Index)
		return reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem().Interface()
	}
	for _, f := range reflect.VisibleFields(a.Type()) {
		if !f.Anonymous && !reflect.DeepEqual(value(a, f), value(b, f)) {
			names = append(names, f.Name)
		}
	}
	slices.Sort(names)
	return names
}

// Each way of deriving a Delivery passes everything on, except for the fields that this test lists.
func TestDerive_ChangesOnlyWhatMustDiffer(t *testing.T) {
	for name, test := range map[string]struct {
		derive  func(x *crossing, d *Delivery) *Delivery
		differs []string
		isNew   bool // it has none of the flags
	}{
		"a message that is taken out of a run": {
			derive: func(x *crossing, d *Delivery) *Delivery { return d.NextMessage(x.from.conn) },
		},
		"the branch of a share": {
			derive:  func(_ *crossing, d *Delivery) *Delivery { return d.newShareBranch() },
			differs: []string{"isCopy", "returnsLeft"},
		},
		"one message of a share": {
			derive:  func(_ *crossing, d *Delivery) *Delivery { return d.branchMessage(1) },
			differs: []string{"isCopy"},
		},
		"the branch for another address": {
			derive:  func(_ *crossing, d *Delivery) *Delivery { return d.Branch("other", '0') },
			differs: []string{"Here", "Origin", "deadLetter", "job", "moves", "onCredit", "returnsLeft", "sentElsewhere", "to"},
			isNew:   true,
		},
		"the backup of a broker's message": {
			derive: func(x *crossing, d *Delivery) *Delivery {
				d.KeepBackup(nil)
				d.notes.fetch = 0 // only the original says that it has one
				return d.backup.d
			},
			differs: []string{"deadLetter", "job", "onCredit", "visited"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			x, d := waitingRun(t)
			e := test.derive(x, d)
			if got := differences(d, e); !slices.Equal(got, test.differs) {
				t.Errorf("got differences in %q, want %q", got, test.differs)
			}
			if got := e.flags.Load(); got != map[bool]uint32{false: lastingFlags}[test.isNew] {
				t.Errorf("got the flags %b", got)
			}
		})
	}
}

// Other subscriptions have the message too, so the previous router must not get it back and publish it again.
func TestDerive_MessageOfAPublishedRunIsNotReturnable(t *testing.T) {
	x := runs(t, nil)
	x.waits = true
	x.send(1, 3)
	d := x.run
	d.Here = true
	if !d.NextMessage(x.from.conn).Returnable() {
		t.Error("a message that went nowhere else is not returnable")
	}
	d.Redirect("subscription", "topic")
	if d.NextMessage(x.from.conn).Returnable() {
		t.Error("a published message is returnable")
	}
}

func TestDelivery_EntersEachAddressOnce(t *testing.T) {
	first, second := &crossing{}, &crossing{}
	d := new(Delivery)
	check := func(when string, at Address, sequence uint64, priority uint8) {
		t.Helper()
		if d.At() != at || d.sequence != sequence || d.Priority != priority {
			t.Errorf("%s: got message %d with priority %d, at the right address: %t", when, d.sequence, d.Priority, d.At() == at)
		}
	}
	d.AssignTo(first, 5, 1)
	d.AssignTo(first, 6, 2)
	check("after coming back", first, 5, 1)
	d.MoveTo(second)
	d.AssignTo(second, 9, 0)
	check("after a move", second, 9, 0)
}
