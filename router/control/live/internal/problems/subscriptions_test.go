package problems

import (
	"testing"
	"time"

	"sluice/router/address/subscription"
	"sluice/router/control/config"
)

func keyOfShare(share string) string {
	return "M0" + (&subscription.Spec{Address: "t/*", Share: share}).Name()
}

func TestWordingAboutNamedSubscriptions(t *testing.T) {
	durable := func(share string) Absence {
		return Absence{Key: keyOfShare(share), For: 70 * time.Second, EndsIn: 230 * time.Second, Waiting: 3, Holds: true}
	}
	declared := func(share string) Absence {
		return Absence{Key: keyOfShare(share), Declared: true, For: time.Hour, Waiting: 1}
	}
	offline := durable("alone")
	offline.EndsIn = 0
	wantWording(t, "subscriptions.txt",
		situation{"durable", Snapshot{Absences: []Absence{durable("alone"), durable("pair"), durable("twin"), durable("-x")}}},
		situation{"declared", Snapshot{Absences: []Absence{declared("pair"), declared("twin")}}},
		situation{"no uplink", Snapshot{Mode: config.EdgeMode, NoUplink: true, Absences: []Absence{offline}}},
		situation{"losses", Snapshot{Losses: []Loss{
			{Key: keyOfShare("abandoned"), Named: true, Ended: true},
			{Key: keyOfShare("back"), Named: true},
			{Key: keyOfShare("ended"), Named: true, Ended: true, Count: 2, Cause: "waited too long"},
			{Key: keyOfShare("failing"), Named: true, Count: 2, Cause: "was rejected"},
			{Key: keyOfShare("declared"), Named: true, Declared: true, Count: 2, Cause: "was rejected"},
			{Key: keyOfShare("declared"), Named: true, Declared: true, Count: 1, Cause: "went to its dead-letter address", Jobs: true},
		}}},
	)
}

func TestShortAbsenceIsNoProblem(t *testing.T) {
	absent := func(d time.Duration) *Snapshot {
		return after(0, Snapshot{Absences: []Absence{{Key: sharedKey, For: d, EndsIn: time.Minute, Waiting: 1, Holds: true}}})
	}
	wantIDs(t, new(Tracker).Update(absent(9*time.Second)))
	wantIDs(t, new(Tracker).Update(absent(10*time.Second)), "absent-subscription/"+SubscriptionID(sharedKey))
}
