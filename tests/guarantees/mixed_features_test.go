package guarantees

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"sluice/amqp"
)

// A feature is drawn from the seed and its own name. So any features can meet, and a new one changes no other's draw.
type feature struct {
	name    string
	on      *bool
	percent int // of the runs, where features are drawn independently (mixed_pairs_test.go)
}

func (p *plan) features() []feature {
	return []feature{
		{"thin", &p.thin, 12},
		{"tight", &p.tight, 55},
		{"crowd", &p.crowd, 12},
		{"files", &p.files, 16},
		{"flood", &p.flood, 10},
		{"presettled", &p.presettled, 50},
		{"anonymous", &p.anonymous, 45},
		{"interleaving", &p.interleaving, 50},
		{"shared-sessions", &p.sharedSessions, 25},
		{"priorities", &p.priorities, 50},
		{"ttl", &p.ttl, 33},
		{"selectors", &p.selectors, 50},
		{"long-selectors", &p.longSelectors, 15},
		{"costly-selectors", &p.costlySelectors, 25},
		{"slow", &p.slow, 75},
		{"grant-once", &p.grantOnce, 66},
		{"refusals", &p.refusals, 33},
		{"departures", &p.departures, 66},
		{"kills", &p.kills, 25},
		{"cuts", &p.cuts, 16},
		{"stalls", &p.stalls, 16},
		{"crashes", &p.crashes, 12},
		{"shutdowns", &p.shutdowns, 16},
		{"freezes", &p.freezes, 10},
		{"reloads", &p.reloads, 16},
		{"artemis", &p.artemis, 50},
		{"visitors", &p.visitors, 25},
		{"patience", &p.patience, 33},
		{"retunes", &p.retunes, 25},
		{"suspends", &p.suspends, 20},
		{"closest-binding", &p.closestBinding, 33},
		{"greedy", &p.greedy, 12},
		{"squeezed", &p.squeezed, 25},
		{"implicit-topic", &p.implicitTopic, 20},
		{"stalled-sibling", &p.stalledSibling, 12},
		{"internal-errors", &p.internalErrors, 33},
		{"taps", &p.tapped, 25},
		{"sites", &p.enrolled, 20},
		{"policy", &p.policy, 33},
		{"tenants", &p.tenants, 20},
		{"memory-limit", &p.memoryLimit, 20},
		{"heartbeats", &p.heartbeats, 50},
		{"aborts", &p.aborts, 25},
		{"second-settlement", &p.secondSettlement, 40},
		{"late-replies", &p.lateReplies, 25},
		{"ignored-outcomes", &p.ignoredOutcomes, 25},
		{"busy-workers", &p.busyWorkers, 33},
		{"frameworks", &p.frameworks, 25},
		{"reattaches", &p.reattaches, 16},
		{"work-queue", &p.workQueue, 50},
		{"single-active", &p.singleActive, 50},
		{"dead-letters", &p.deadLetters, 50},
		{"accept-queued", &p.acceptQueued, 50},
		{"stored", &p.stored, 40},
		{"message-groups", &p.messageGroups, 50},
		{"late-workers", &p.lateWorkers, 33},
		{"backlogs", &p.backlogs, 50},
		{"closest-jobs", &p.closestJobs, 33},
		{"off-by-one", &p.offByOne, 25},
		{"first-polls", &p.firstPolls, 33},
		{"fed-topic", &p.fedTopic, 33},
		{"large-frames", &p.largeFrames, 20},
		{"whole-bytes", &p.wholeBytes, 50},
		{"uplink-faults", &p.uplinkFaults, 15},
		{"exclusive-subscription", &p.exclusive, 25},
	}
}

// random returns the numbers for one purpose.
func (p *plan) random(purpose string) *rand.Rand {
	return rand.New(rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, p.seed, "/", purpose))))
}

// randomIf returns nil for a feature that the run does not have.
func (p *plan) randomIf(on bool, purpose string) *rand.Rand {
	if !on {
		return nil
	}
	return p.random(purpose)
}

// drawPlan takes the names of features that are forced on and off, separated by commas.
func drawPlan(seed uint64, with, without string) (p plan, err error) {
	p.seed = seed
	byName := map[string]*bool{"": new(bool)}
	for _, f := range p.features() {
		*f.on, byName[f.name] = p.draws(f), f.on
	}
	if p.calm() {
		without += ",slow,departures,kills,cuts,stalls,crashes,shutdowns,freezes,flood,ignored-outcomes,greedy,squeezed,uplink-faults"
	}
	for i, names := range []string{without, with} {
		for name := range strings.SplitSeq(names, ",") {
			if byName[name] == nil {
				return p, fmt.Errorf("there is no feature %q; plan.features lists them", name)
			}
			*byName[name] = i == 1
		}
	}
	p.selectors = p.selectors || p.longSelectors || p.costlySelectors
	p.topology, p.sizes = pick(p.random("topology"), topologies), pick(p.random("sizes"), sizeMixes)
	if needsMesh := p.thin || p.cuts || p.stalls || p.squeezed || p.enrolled; p.paired() && needsMesh {
		p.topology = pick(p.random("topology"), topologies[2:])
	}
	if p.uplinkFaults {
		p.topology = standbyTopology
	}
	p.rtt = pick(p.random("rtt"), []time.Duration{0, 2, 20, 100, 300}) * time.Millisecond
	if p.paired() && p.stalls { // only a connection with latency can stall
		p.rtt = max(p.rtt, 2*time.Millisecond)
	}
	p.origin = []amqp.SequenceNo{1<<32 - 1, 1<<31 - 1, 0}[seed%3]
	if p.origin != 0 { // also a link with few messages has to get there
		p.origin -= pick(p.random("origin"), []amqp.SequenceNo{0, 1, 3, 15})
	}
	p.drawKinds()
	return p, nil
}

// drawKinds also adds the kinds that features need.
func (p *plan) drawKinds() {
	rng := p.random("kinds")
	add := func(k *kind) {
		if !slices.Contains(p.kinds, k) && (k.settler != byBroker || !p.hasBroker()) {
			p.kinds = append(p.kinds, k)
		}
	}
	if p.files { // which go to the first kind
		add(pick(p.random("kind of files"), []*kind{multicastKind, topicKind, topicKind, topicKind, exchangeKind, alarmKind}))
	}
	for _, k := range kinds {
		if p.paired() && p.isOnLineOf(k.name) {
			add(k)
		}
	}
	if !p.paired() || len(p.kinds) == 0 {
		for range pick(rng, []int{1, 1, 2, 3, 8}) {
			add(pick(rng, kinds))
		}
	}
	if p.longSelectors || p.exclusive {
		add(topicKind)
	}
	if p.implicitTopic {
		add(implicitKind)
	}
}

func (p plan) String() string {
	var words []string
	for _, k := range p.kinds {
		words = append(words, k.name)
	}
	words = append(words, fmt.Sprintf("on %q, rtt %v, sizes %v, origin %#x:", p.topology, p.rtt, p.sizes, p.origin))
	for _, f := range p.features() {
		if *f.on {
			words = append(words, f.name)
		}
	}
	return strings.Join(words, " ")
}
