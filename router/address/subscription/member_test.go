package subscription

import "testing"

// tableRows has an attach for each row of the table in member.go, and for each way to spell it. The effects are those of: a detach, an
// end of the session or a lost connection; a close after credit; a close without credit; a detach by the router; and a detach while the
// name is in use for another topic.
var tableRows = map[string]struct {
	Request
	want    Member
	effects [5]Effect
}{
	"$share": {
		Request{Source: "$share/n/t", Link: "l", Container: "c"}, Member{Kind: Shared, Name: "n", Topic: "t"},
		[5]Effect{Keep, Keep, Keep, Keep, Keep},
	},
	"$share with the link of a JMS consumer": {
		Request{Source: "$share/n/t", Link: "l|volatile1", Container: "c", Shared: true}, Member{Kind: Shared, Name: "n", Topic: "t"},
		[5]Effect{Keep, Keep, Keep, Keep, Keep},
	},
	"$share, durable": {
		Request{Source: "$share/n/t", Link: "l", Container: "c", Durable: true}, Member{Kind: Durable, Name: "n", Topic: "t"},
		[5]Effect{Keep, Close, Close, Keep, Keep},
	},
	"shared, durable": {
		Request{Source: "t", Link: "n|2", Container: "c", Shared: true, Durable: true},
		Member{Kind: Durable, Name: "n", ClientID: "c", Topic: "t", Replaces: true},
		[5]Effect{Keep, Close, Close, Keep, Close},
	},
	"shared, durable, global": {
		Request{Source: "t", Link: "n|global", Container: "c", Shared: true, Global: true, Durable: true},
		Member{Kind: Durable, Name: "n", Topic: "t", Replaces: true},
		[5]Effect{Keep, Close, Close, Keep, Close},
	},
	"shared, volatile": {
		Request{Source: "t", Link: "n|volatile1", Container: "c", Shared: true}, Member{Kind: Transient, Name: "n", ClientID: "c", Topic: "t"},
		[5]Effect{End, End, End, Keep, End},
	},
	"shared, volatile, global": {
		Request{Source: "t", Link: "n|global-volatile1", Container: "c", Shared: true, Global: true}, Member{Kind: Transient, Name: "n", Topic: "t"},
		[5]Effect{End, End, End, Keep, End},
	},
	"shared": {
		Request{Source: "t", Link: "volatile|1", Container: "c", Shared: true}, Member{Kind: Shared, Name: "volatile", ClientID: "c", Topic: "t"},
		[5]Effect{Keep, Keep, Keep, Keep, Keep},
	},
	"durable": {
		Request{Source: "t", Link: "n|x", Container: "c", Durable: true},
		Member{Kind: Exclusive, Name: "n|x", ClientID: "c", Topic: "t", Replaces: true},
		[5]Effect{Keep, Close, Close, Keep, Close},
	},
	"durable, and global without shared": {
		Request{Source: "t", Link: "n", Container: "c", Durable: true, Global: true},
		Member{Kind: Exclusive, Name: "n", ClientID: "c", Topic: "t", Replaces: true},
		[5]Effect{Keep, Close, Close, Keep, Close},
	},
	"no source": {
		Request{NoSource: true, Link: "n", Container: "c"}, Member{Kind: Lookup, Name: "n", ClientID: "c"},
		[5]Effect{Keep, Close, End, Keep, Keep},
	},
	"no source, global": {
		Request{NoSource: true, Link: "n|global", Container: "c"}, Member{Kind: Lookup, Name: "n"},
		[5]Effect{Keep, Close, End, Keep, Keep},
	},
	"plain":                  {Request{Source: "t", Link: "n", Container: "c"}, Member{Topic: "t"}, [5]Effect{End, End, End, End, End}},
	"durable without a name": {Request{Source: "t", Container: "c", Durable: true}, Member{Topic: "t"}, [5]Effect{End, End, End, End, End}},
}

func TestMember_EveryRowAndDeparture(t *testing.T) {
	departures := [5]Departure{
		{ByClient: true, Worked: true},
		{ByClient: true, Worked: true, Closed: true},
		{ByClient: true, Closed: true},
		{Worked: true},
		{ByClient: true, Worked: true, Replaced: true},
	}
	for name, row := range tableRows {
		m := row.Member()
		if m != row.want {
			t.Errorf("%s: got %+v, want %+v", name, m, row.want)
		}
		for i, d := range departures {
			if got := m.Leaves(d); got != row.effects[i] {
				t.Errorf("%s, %+v: got the effect %d, want %d", name, d, got, row.effects[i])
			}
		}
	}
}
