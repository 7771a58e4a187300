package drift

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"sluice/amqp/transport"
)

func TestRule_Text(t *testing.T) {
	for want, r := range map[string]Rule{
		"closest":            {},
		"a closest waypoint": {Egress: 1},
		"closest with ingressPhase 0 and egressPhase 2": {Egress: 2},
		"closest with ingressPhase 2 and egressPhase 0": {Ingress: 2},
		"closest with ingressPhase 2 and egressPhase 1": {Ingress: 2, Egress: 1},
	} {
		if r.Distribution = "closest"; r.String() != want {
			t.Errorf("got %s, want %s", r, want)
		}
	}
	values := map[string]string{"workQueue": "yes", "priority": "1", "waitingHighBytes": "9"}
	if got := Options([]string{"priority", "redeliver", "workQueue"}, func(name string) string { return values[name] }); got != "priority=1 workQueue=yes" {
		t.Errorf("the options are %q", got)
	}
}

func TestDigest(t *testing.T) {
	if d := Digest("a", "b"); d != Digest("b", "a", "a") || d == Digest("a b") || len(d) != 17 || !IsDigest(d) || IsDigest("yes") {
		t.Errorf("got %q", d)
	}
}

func TestEncode_WithholdsHugeRules(t *testing.T) {
	if got := encode(map[string]Rule{strings.Repeat("x", maxRulesBytes): {}}); got.text != withheld || got.decode(nil) != nil {
		t.Errorf("%d bytes are sent", len(got.text))
	}
}

// The neighbour has a section of each kind that this router lacks, and the other way round.
func TestMonitor_Differences(t *testing.T) {
	route := func(name string) Section { return Section{Key: Key{Kind: LinkRoute, Name: name, Part: "in"}} }
	policy := func(size string) Section {
		return Section{Key: Key{Kind: Policy}, Attributes: map[string]string{"size": size}}
	}
	vhost := func(name, group string, local bool) Section {
		return Section{Key: Key{Vhost, name, group}, Local: local}
	}
	plain, urgent := Rule{Distribution: "balanced"}, Rule{Distribution: "balanced", Options: "priority=9"}
	const (
		distribution = "address both/# : closest, balanced"
		ourOption    = "address ours/# priority: 9, "
		theirOption  = "address theirs/# priority: , 9"
		ourRoute     = "linkRoute oursin : present, "
		theirRoute   = "linkRoute theirsin : , present"
	)
	for name, c := range map[string]struct {
		PeerOptions
		want []string
	}{
		"between interior routers": {PeerOptions{}, []string{
			distribution, ourOption, theirOption, ourRoute, theirRoute, "policy  size: 1, 2", "vhost ours : present, ", "vhost theirs : , present",
		}},
		"to an edge router":   {PeerOptions{Edge: true}, []string{distribution, ourOption, ourRoute}},
		"from an edge router": {PeerOptions{Edge: true, SelfEdge: true}, []string{distribution, theirOption, theirRoute}},
		"within the grace":    {PeerOptions{Grace: time.Hour}, nil},
	} {
		m, reads := New(), 0
		m.OptionNames = []string{"priority"}
		m.Sections = func() ([]Section, bool) {
			reads++
			return []Section{route("ours"), policy("1"), vhost("ours", "", false), vhost("ours", "group", false), vhost("private", "", true)}, true
		}
		p, _ := m.NewPeer(c.PeerOptions)
		p.id, p.do, m.peers[p] = "B", func(func(*transport.Conn)) {}, true
		p.remote = p.format.encode(
			map[string]Rule{Default: plain, "both/#": plain, "theirs/#": urgent},
			[]Section{vhost("theirs", "", false), vhost("hidden", "", true), policy("2"), route("theirs")})
		m.SectionsChanged()
		m.reconcile(context.Background())
		m.Update(func(rules map[string]Rule) {
			rules[Default], rules["both/#"], rules["ours/#"] = plain, Rule{Distribution: "closest"}, urgent
		})
		m.reconcile(context.Background())
		got, want := map[string][]string{}, map[string][]string{}
		for d, ids := range m.Differences() {
			got[fmt.Sprintf("%s %s%s %s: %s, %s", d.Kind, d.Name, d.Part, d.Attribute, d.Local, d.Remote)] = ids
		}
		for _, d := range c.want {
			want[d] = []string{"B"}
		}
		if diff := cmp.Diff(want, got); diff != "" || reads != 1 {
			t.Errorf("%s: the sections were read %d times; %s", name, reads, diff)
		}
		if p.Closed(); len(m.Differences()) > 0 {
			t.Errorf("%s: a closed connection still has differences", name)
		}
	}
}
