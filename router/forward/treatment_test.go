package forward

import (
	"testing"

	"sluice/links"
)

func TestTreatment_Differences(t *testing.T) {
	from := Treatment{Distribution: Multicast}
	for want, next := range map[string]Treatment{
		"":                                     {Distribution: Multicast, Redeliver: true},
		"distribution from multicast to topic": {Distribution: Multicast, Topic: true},
		"ingressPhase from 0 to 1":             {Distribution: Multicast, Ingress: 1},
		"enableFallback from false to true":    {Distribution: Multicast, Fallback: true},
		"distribution from multicast to closest, egressPhase from 0 to 2": {Distribution: Closest, Egress: 2},
	} {
		if got := from.Differences(&next); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTreatment_ImplicitTopics(t *testing.T) {
	for _, test := range []struct {
		treatment       Treatment
		allows, accepts bool
	}{
		{Treatment{Default: true, Distribution: Balanced}, true, true},
		{Treatment{Default: true, Distribution: Closest}, true, true},
		{Treatment{Default: true, Distribution: Multicast}, false, true},
		{Treatment{Default: true, Distribution: Unavailable}, false, false},
		{Treatment{Default: true, Distribution: Balanced, Release: true}, true, false},
		{Treatment{Distribution: Balanced}, false, false},
	} {
		if allows, accepts := test.treatment.AllowsImplicitTopic(), acceptsUnwanted(&test.treatment); allows != test.allows || accepts != test.accepts {
			t.Errorf("%+v: allows a topic %v, accepts unwanted messages %v", test.treatment, allows, accepts)
		}
	}
}

func TestIsClient(t *testing.T) {
	for p, want := range map[*links.Peer]bool{{}: true, {Router: true}: false, {Broker: true}: false, {Private: true}: false} {
		if isClient(p) != want {
			t.Errorf("%+v: got %v", p, !want)
		}
	}
}
