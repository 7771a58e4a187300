package guarantees

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/buffers"
	"sluice/router/forward"
)

// The budget keeps a run short. It counts body bytes, and messageCost for each message.
const (
	runBudget   = 10 << 20
	batchBudget = 1 << 20
	messageCost = 3 << 10
)

// A mixed is one run of the mixed test.
type mixed struct {
	*run
	plan
	network
	tuning
	rng    *rand.Rand
	budget int

	coverage coverage
	probes   []*probe
	crews    []*crew
	requests requests
	bank     bank

	transfers   transfers
	recovery    recovery
	temporaries temporaries
	siblings    siblings
	defects     defects
	taps        taps
	sites       sites
	disks       disks

	producers     []*producer
	consumers     []*consumer
	subscriptions []*subscription
	producerOf    map[*sender]*producer
	consumerOf    map[*worker]*consumer
	crossings     int // calls of filesCross
	visits        int // calls of visitorsPass
	losses        map[lossKey]forward.Loss

	baseMemory int64 // of buffers, before the routers started
}

func runMixed(t *testing.T, p plan) coverage {
	m := &mixed{
		run:  &run{T: t, violations: map[string]*violation{}, quiet: true, start: time.Now(), sendsHeartbeats: p.heartbeats},
		plan: p, rng: p.random("events"), budget: runBudget, baseMemory: buffers.InUse(),
		producerOf: map[*sender]*producer{}, consumerOf: map[*worker]*consumer{},
		losses: map[lossKey]forward.Loss{}, coverage: coverage{},
	}
	t.Cleanup(func() { // runs after the routers' own checks
		if t.Failed() {
			t.Logf("%v\n%s", p, strings.Join(m.history, "\n"))
		}
	})
	m.siblings.rng, m.defects.rng = p.randomIf(p.stalledSibling, "siblings"), p.randomIf(p.internalErrors, "defects")
	m.taps.rng, m.sites.rng = p.randomIf(p.tapped, "taps"), p.randomIf(p.enrolled && p.topology != "A", "sites")
	m.disks.rng = p.randomIf(p.stored, "disks")
	m.startTuning()
	m.startRequests()
	m.startCrews()
	m.startNetwork(m.tunedOptions)
	m.mu.Lock()
	defer m.mu.Unlock()
	defer m.disconnect()
	defer m.reportViolations()
	m.sleep(2*time.Second + 2*m.propagation())
	initial := m.census()
	m.connectBroker(m.live[0])
	m.startGreedyClient()
	m.sleep(2*time.Second + 2*m.propagation())

	m.stir()
	m.heal()
	m.finish()
	m.checkMessages()
	m.checkBalanceAgainstClients()
	m.checkRequests()
	m.checkTransfers()
	m.checkTransactions()
	m.checkRecovery()
	m.checkTemporaryQueues()
	m.checkSiblings()
	m.checkShares()
	m.checkExclusive()
	m.checkPolls()
	m.checkSites()
	m.checkProbes()
	m.checkCrews()
	m.checkDisks()
	m.checkAborts()
	m.checkRefusals()
	m.checkClients()
	m.checkIdle()
	m.checkProblems()
	m.audit()
	m.checkCensus(initial)
	m.checkBalanceAtRest()
	return m.coverage
}

func (m *mixed) upTo(d time.Duration) time.Duration {
	return time.Duration(m.rng.Int64N(d.Milliseconds())) * time.Millisecond
}

// stir is the phase of random events.
func (m *mixed) stir() {
	var events []func()
	add := func(on bool, weight int, event func()) {
		if on {
			events = append(events, slices.Repeat([]func(){event}, weight)...)
		}
	}
	add(true, 10, m.producerSends)
	add(true, 2, m.producerJoins)
	add(true, 4, m.consumerJoins)
	add(m.longSelectors || m.costlySelectors, 2, m.selectorsJoin)
	add(m.slow, 5, m.consumerSlowsDown)
	add(m.departures, 3, m.consumerLeaves)
	add(m.departures, 1, m.consumerIsReplaced)
	add(m.departures && slices.Contains(m.kinds, topicKind), 2, m.workerRestarts)
	add(m.departures, 1, m.producerSendsAndCloses)
	add(m.departures, 2, m.consumerPolls)
	add(m.kills, 1, m.consumerDies)
	add(m.kills, 1, m.producerDies)
	add(m.cuts, 1, m.cut)
	add(m.plan.stalls, 1, m.stall)
	add(m.crashes, 1, m.crash)
	add(m.shutdowns, 1, m.shutdown)
	add(m.reloads, 1, m.reloadUnrelated)
	add(m.retunes, 2, m.retune)
	add(m.visitors, 1, m.visitorsPass)
	add(m.files, 3, m.filesCross)
	add(m.freezes, 1, m.freeze)
	add(m.aborts, 2, m.producerAborts)
	add(m.lateReplies, 1, m.requesterLeaves)
	add(m.frameworks, 1, m.quarkusRepliesLate)
	add(m.frameworks, 1, func() { pick(m.rng, []func(){m.replySettlesLast, m.workerReopensItsLink, m.commitFindsNoReceiver})() })
	add(m.frameworks, 1, m.requestFailsFast)
	add(m.frameworks, 1, m.producerAsksForDelay)
	add(m.reattaches, 1, m.operatorReattaches)
	add(m.busyWorkers, 1, m.workerIsBusy)
	add(m.lateWorkers, 1, m.workerComesLate)
	add(m.backlogs, 1, m.jobsStayWithTheirSender)
	add(m.backlogs, 1, m.workerReattaches)
	add(m.backlogs, 1, m.fleetGetsCommands)
	add(m.backlogs && m.shutdowns, 1, m.backlogMeetsShutdown)
	add(m.acceptQueued && m.shutdowns, 3, m.acceptedJobsMeetShutdown)
	add(m.acceptQueued && m.shutdowns, 2, m.orderedJobsMeetShutdown)
	add(m.singleActive, 1, m.activeReceiverHangs)
	add(m.tenants, 1, m.tenantsShareNames)
	add(m.policy, 1, m.senderIsDenied)
	add(m.firstPolls, 2, m.workerPollsOnce)
	add(m.heartbeats && m.departures, 1, m.subscriberFallsSilent)
	add(m.uplinkFaults, 1, m.lineDropsPackets)
	add(m.uplinkFaults, 1, m.backlogMeetsUplinkChange)
	add(m.fedTopic, 2, m.subscriberVisitsFeed)
	add(m.fedTopic, 2, m.receiverVisitsExchangeFeed)
	add(m.exclusive, 5, m.exclusiveWorkerChanges)

	for range m.rng.IntN(2 * len(m.kinds)) {
		m.consumerJoins()
	}
	if m.files {
		m.subscribeToFiles()
	}
	if m.exclusive {
		m.addExclusiveWorker(false)
	}
	m.sleep(m.propagation())
	if m.crowd {
		m.startCrowd()
	}
	for range 50 {
		pick(m.rng, events)()
		m.subscribeThenSend()
		m.stirCrews()
		m.transact()
		m.transferInTransactions()
		m.withdraw()
		m.sendWithFailover()
		m.replyToTemporaryQueue()
		m.stallOneSibling()
		m.breakBetweenRouters()
		m.tapsComeAndGo()
		m.administerSites()
		m.troubleDisks()
		m.sleep(pick(m.rng, []time.Duration{0, 0, 1, 30, 200, 600}) * time.Millisecond)
		m.squeezeNeighbours()
		m.checkMemory()
		m.checkBalance()
		m.learnKeys()
		m.noteQuiet()
		if m.repair != nil && m.rng.IntN(4) == 0 {
			m.repair()
		}
	}
}

// heal ends the faults, and then the slowness of one kind's receivers after another. No client joins, except a worker for which
// publishers wait, and none sends a flow that it does not need, because either would hide a lost wake-up.
func (m *mixed) heal() {
	if m.repair != nil {
		m.repair()
	}
	m.sleep(3*time.Second + m.propagation())
	for _, outage := range m.outages {
		m.sleep(time.Until(outage.end))
	}
	m.dropUnrouted()
	m.endExclusiveAbsence()
	m.checkExpiry()
	if m.flood {
		m.floodRouters()
	}
	if m.visitors {
		m.floodWithVisitors()
	}
	if m.ignoredOutcomes {
		m.burstAndClose()
	}
	for _, k := range m.kinds {
		ofKind := func(p *producer) bool { return p.isolated() && p.to.kind == k }
		if m.settings.patience > 0 && k.skipsAll() {
			m.awaitProgress("progress beside receivers that are skipped", ofKind)
		}
		m.logf("the receivers of %s keep up", k.name)
		for _, c := range m.consumers {
			if c.subscription.kind == k {
				c.resume()
			}
		}
		m.awaitProgress("progress beside slow receivers of other addresses", ofKind)
	}
	m.awaitProgress("progress", func(*producer) bool { return true })
}

// finish is the phase without faults, in which every address has a receiver and a new sender.
func (m *mixed) finish() {
	for _, k := range m.kinds {
		for i := range k.sources {
			m.addConsumer(pick(m.rng, m.live), k, &k.sources[i], true)
		}
	}
	if m.exclusive && !m.exclusiveWorker().stays() {
		m.addExclusiveWorker(true)
	}
	m.sleep(m.propagation() + tick)
	for _, k := range m.kinds {
		if to := m.drawTarget(k); to != nil {
			m.addProducer(pick(m.rng, m.live), to, nil)
		}
	}
	for _, p := range m.producers {
		if !p.ended && !p.autoClose {
			m.budget = 4 * messageCost
			m.sendBatch(p)
		}
	}
	m.awaitProgress("progress without faults", func(*producer) bool { return true })
	began := time.Now()
	for before := -1; before != m.progress(); m.sleep(2*time.Second + m.propagation()) { // for what nobody had to wait for
		before = m.progress()
		if time.Since(began) > 10*time.Minute {
			m.violation("endless traffic", "%s", m.status())
			return
		}
	}
}

// progress grows with everything that a client sends or gets.
func (m *mixed) progress() (n int) {
	for _, c := range m.conns {
		for _, s := range c.sessions {
			n += int(s.nextIncoming) + int(s.nextOutgoing)
		}
	}
	for _, p := range m.producers {
		n += p.sent - len(p.unsettled)
	}
	return n
}

// awaitProgress waits until the chosen producers have sent everything that has a receiver, and
// their messages have arrived. It ends the run if nothing moves for longer than any timeout.
func (m *mixed) awaitProgress(rule string, chosen func(*producer) bool) {
	m.Helper()
	done := 0 // messages
	obstacle := func() string {
		for ; done < len(m.messages); done++ {
			if msg := m.messages[done]; chosen(m.producerOf[msg.sender]) {
				if lack := m.lacks(msg); lack != "" {
					return fmt.Sprintf("%s %s", m.describe(msg), lack)
				}
			}
		}
		for _, p := range m.producers {
			if chosen(p) && !p.ended && len(p.backlog) > 0 && m.hasReceiver(p.backlog[0]) {
				return p.name + " cannot send"
			}
		}
		return ""
	}
	for before, since := -1, time.Now(); obstacle() != ""; m.sleep(250 * time.Millisecond) {
		m.squeezeNeighbours()
		m.checkMemory()
		m.noteLosses()
		if now := m.progress(); now != before {
			before, since = now, time.Now()
		} else if time.Since(since) > maxVacancy+10*time.Second {
			m.Fatalf("%s: %s\n%s\n%s", rule, obstacle(), m.status(), m.routerStatus())
		}
	}
}
