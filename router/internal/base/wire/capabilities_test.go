package wire

import (
	"reflect"
	"testing"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/links"
)

func TestCapabilities(t *testing.T) {
	for _, c := range []struct {
		offered amqp.Symbol
		role    Role
		want    links.Peer
	}{
		{"sluice.unknown", Edge, links.Peer{}},
		{"sluice.sure", Trunk, links.Peer{Sure: true}},
		{"sluice.mesh-credit", Trunk, links.Peer{MeshCredit: true}},
		{"sluice.subscriptions", Uplink, links.Peer{Filters: true}},
		{"sluice.gone", Uplink, links.Peer{KnowsGone: true}},
		{"sluice.jobs", Uplink, links.Peer{TakesJobs: true}},
		{"sluice.jobs", Edge, links.Peer{}},
		{"sluice.turns", Edge, links.Peer{Turns: true}},
		{"sluice.topics", Trunk, links.Peer{}},
		{"sluice.topics", Uplink, links.Peer{FilterParts: true, Redelivers: true}},
		{"sluice.topics", Edge, links.Peer{FilterParts: true, Redelivers: true, Losses: true}},
	} {
		offered := ParseCapabilities(&frames.Open{OfferedCapabilities: []amqp.Symbol{c.offered}}, c.role)
		got := links.Peer{Sure: offered.Sure}
		offered.Apply(&got)
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s in role %d: got %+v", c.offered, c.role, got)
		}
	}
}
