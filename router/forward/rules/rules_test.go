package rules

import (
	"reflect"
	"testing"
	"time"

	"sluice/links/settle"
)

// Each test has rows of situations with their results, and rules that must hold for every input.

// The usual kinds of address.
var (
	releasing    = Address{Settings: &Settings{}}
	ordinary     = Address{Settings: &Settings{Outlasts: true}}
	withFallback = Address{Settings: ordinary.Settings, Diverts: true}
	redelivering = Address{Settings: &Settings{Outlasts: true, Redeliver: true}}
	waypoint     = Address{Settings: &Settings{}, HasJobs: true}
	workQueue    = queueWith(Settings{})
	accepting    = queueWith(Settings{AcceptQueued: true})
	singleActive = queueWith(Settings{SingleActive: true})
	grouped      = queueWith(Settings{Groups: true})
	deadLettered = queueWith(Settings{DeadLetter: "dead"})
	shared       = Address{Settings: workQueue.Settings, Subscription: Shared}
	durable      = Address{Settings: workQueue.Settings, Subscription: Durable}
	exclusive    = Address{Settings: queueWith(Settings{Exclusive: true}).Settings, Subscription: Durable}
	declared     = Address{Settings: workQueue.Settings, Subscription: Declared}
)

func queueWith(s Settings) Address {
	s.Outlasts, s.Redeliver, s.WorkQueue = true, true, true
	return Address{Settings: &s}
}

// The usual kinds of sender.
var (
	client     = Origin{Peer: Client}
	service    = Origin{Peer: Service}
	router     = Origin{Peer: Router}
	broker     = Origin{Peer: Broker}
	publisher  = Origin{Peer: Client, Event: true}
	accepted   = Origin{Peer: Client, Accepted: true}
	deadLetter = Origin{Peer: Client, DeadLetter: true}
)

// every calls f with each value of a struct whose fields are booleans, or have their values listed here.
func every[T any](f func(T)) {
	values := map[reflect.Type][]any{
		reflect.TypeFor[bool]():         {false, true},
		reflect.TypeFor[Peer]():         {Client, Service, Router, Broker},
		reflect.TypeFor[Subscription](): {NoSubscription, Unnamed, Shared, Durable, Declared},
		reflect.TypeFor[uint32]():       {uint32(0), uint32(7)},
		reflect.TypeFor[string]():       {"", "dead"},
		reflect.TypeFor[*Settings]():    {(*Settings)(nil)},
	}
	var x T
	v := reflect.ValueOf(&x).Elem()
	var fill func(i int)
	fill = func(i int) {
		if i == v.NumField() {
			f(x)
			return
		}
		choices := values[v.Field(i).Type()]
		if len(choices) == 0 {
			panic("add " + v.Field(i).Type().String() + " to values")
		}
		for _, choice := range choices {
			v.Field(i).Set(reflect.ValueOf(choice))
			fill(i + 1)
		}
	}
	fill(0)
}

func all[T any]() (list []T) {
	every(func(x T) { list = append(list, x) })
	return list
}

// everyRules calls f with the rules of each address whose settings differ only in the given ones, for each sender.
func everyRules(settings []Settings, f func(Rules)) {
	senders := all[Origin]()
	every(func(a Address) {
		for i := range settings {
			a.Settings = &settings[i]
			for _, from := range senders {
				f(Rules{a, from})
			}
		}
	})
}

// settingsOfQueueing are the combinations of the settings that Keep and Wait read.
func settingsOfQueueing() (list []Settings) {
	every(func(s Settings) {
		if !s.AcceptQueued && s.RetrySeconds == 0 && s.DeadLetter == "" {
			list = append(list, s)
		}
	})
	return list
}

func TestAddressProperties(t *testing.T) {
	former := Address{Settings: &Settings{SingleActive: true, Groups: true, AcceptQueued: true}, HasJobs: true}
	bare := Address{Settings: &Settings{WorkQueue: true}}
	kinds := map[string]Address{
		"releasing": releasing, "ordinary": ordinary, "fallback": withFallback, "redelivering": redelivering, "former": former,
		"bare": bare, "queue": workQueue, "accepting": accepting, "single": singleActive, "grouped": grouped,
	}
	queues := []string{"bare", "queue", "accepting", "single", "grouped"}
	for name, property := range map[string]struct {
		holds func(Address) bool
		at    []string
	}{
		"AwaitsWorkers":         {Address.AwaitsWorkers, queues},
		"RetriesRefusals":       {Address.RetriesRefusals, queues},
		"RetriesLosses":         {Address.RetriesLosses, append([]string{"redelivering"}, queues...)},
		"RestoresOrder":         {Address.RestoresOrder, append([]string{"ordinary", "fallback", "redelivering"}, queues...)},
		"OrdersJobs":            {Address.OrdersJobs, []string{"single", "grouped"}},
		"AcceptsOnArrival":      {Address.AcceptsOnArrival, []string{"accepting"}},
		"KeepsJobs":             {Address.KeepsJobs, append([]string{"former"}, queues...)},
		"Holds":                 {Address.Holds, []string{"ordinary", "redelivering"}},
		"DecidesWaitPerMessage": {Address.DecidesWaitPerMessage, []string{"ordinary", "fallback", "redelivering", "former"}},
	} {
		want := make(map[string]bool)
		for _, kind := range property.at {
			want[kind] = true
		}
		for kind, a := range kinds {
			if got := property.holds(a); got != want[kind] {
				t.Errorf("%s is %t at the kind %q", name, got, kind)
			}
		}
	}
}

func TestIsJob(t *testing.T) {
	for name, c := range map[string]struct {
		Rules
		want bool
	}{
		"at an ordinary address":            {Rules{redelivering, client}, false},
		"at a work queue":                   {Rules{workQueue, client}, true},
		"also from another router":          {Rules{workQueue, router}, true},
		"a broker retries by itself":        {Rules{workQueue, broker}, false},
		"unless it has been told accepted":  {Rules{durable, Origin{Peer: Broker, Accepted: true}}, true},
		"a dead letter is one at any place": {Rules{waypoint, deadLetter}, true},
	} {
		if got := c.IsJob(); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestKeep(t *testing.T) {
	var (
		plain      = Attempt{Complete: true}
		streamed   = Attempt{}
		presettled = Attempt{Complete: true, Presettled: true}
		crowded    = Attempt{Complete: true, Presettled: true, Crowded: true}
		direct     = Attempt{Complete: true, Protectable: true, SpareMemory: true}
		with       = func(m Attempt, change func(*Attempt)) Attempt { change(&m); return m }
		prefetched = func(m *Attempt) { m.Prefetches = true }
		many       = func(m *Attempt) { m.Crowded = true }
	)
	for name, c := range map[string]struct {
		Rules
		m    Attempt
		want settle.Keep
	}{
		"an ordinary message":                {Rules{ordinary, client}, direct, settle.KeepForDeparture},
		"without spare memory":               {Rules{ordinary, client}, Attempt{Complete: true, Protectable: true}, settle.KeepNot},
		"behind too many others":             {Rules{ordinary, client}, with(direct, many), settle.KeepNot},
		"on an anonymous link":               {Rules{ordinary, client}, Attempt{Complete: true, SpareMemory: true}, settle.KeepNot},
		"pre-settled":                        {Rules{ordinary, client}, with(direct, func(m *Attempt) { m.Presettled = true }), settle.KeepNot},
		"streamed":                           {Rules{ordinary, client}, with(direct, func(m *Attempt) { m.Complete = false }), settle.KeepNot},
		"with a fallback":                    {Rules{withFallback, client}, direct, settle.KeepNot},
		"for a JMS consumer":                 {Rules{ordinary, client}, with(direct, prefetched), settle.KeepForLoss},
		"for one at a releasing address":     {Rules{releasing, client}, with(direct, prefetched), settle.KeepForRelease},
		"for one that has too many":          {Rules{ordinary, client}, with(with(direct, prefetched), many), settle.KeepNot},
		"in a transaction":                   {Rules{releasing, client}, Attempt{Transacted: true, Crowded: true}, settle.KeepForLoss},
		"for another router":                 {Rules{releasing, client}, Attempt{MayReturn: true}, settle.KeepForReturn},
		"with redeliver":                     {Rules{redelivering, client}, with(plain, many), settle.KeepForLoss},
		"but not pre-settled":                {Rules{redelivering, client}, presettled, settle.KeepNot},
		"and not streamed":                   {Rules{redelivering, client}, streamed, settle.KeepNot},
		"a job":                              {Rules{workQueue, client}, with(plain, many), settle.KeepForRefusal},
		"a streamed job":                     {Rules{workQueue, router}, streamed, settle.KeepForRefusal},
		"a pre-settled job":                  {Rules{workQueue, client}, presettled, settle.KeepForRefusal},
		"too many pre-settled jobs":          {Rules{workQueue, client}, crowded, settle.KeepNot},
		"a broker's job":                     {Rules{workQueue, broker}, plain, settle.KeepForLoss},
		"a broker's job in a group":          {Rules{grouped, broker}, plain, settle.KeepForRefusal},
		"a broker's event":                   {Rules{shared, broker}, plain, settle.KeepForRefusal},
		"a broker's streamed event":          {Rules{shared, broker}, streamed, settle.KeepNot},
		"an event":                           {Rules{shared, publisher}, plain, settle.KeepForRefusal},
		"a streamed event":                   {Rules{durable, publisher}, streamed, settle.KeepNot},
		"a pre-settled event":                {Rules{shared, publisher}, presettled, settle.KeepNot},
		"one for a durable subscription":     {Rules{durable, publisher}, presettled, settle.KeepForRefusal},
		"one that has been accepted":         {Rules{shared, accepted}, presettled, settle.KeepForRefusal},
		"one for an unnamed subscription":    {Rules{Address{Settings: &Settings{}, Subscription: Unnamed}, client}, plain, settle.KeepNot},
		"a dead letter for a broker":         {Rules{waypoint, deadLetter}, presettled, settle.KeepForRefusal},
		"too many dead letters for a broker": {Rules{waypoint, deadLetter}, crowded, settle.KeepNot},
	} {
		if got := c.Keep(c.m); got != c.want {
			t.Errorf("%s: got %b, want %b", name, got, c.want)
		}
	}
}

func TestKeepForEveryInput(t *testing.T) {
	attempts := all[Attempt]()
	everyRules(settingsOfQueueing(), func(r Rules) {
		if r.HasJobs {
			return // Keep does not read it
		}
		for _, m := range attempts {
			switch keep := r.Keep(m); {
			case m.MayReturn && !keep.Covers(settle.AfterReturn):
				t.Fatalf("%+v, %+v: a returned message would be lost", r, m)
			case m.Transacted && !keep.Covers(settle.AfterRollback):
				t.Fatalf("%+v, %+v: a rollback would lose the message", r, m)
			case r.IsJob() && m.Complete && !m.Presettled && !m.Crowded && !keep.Covers(settle.AfterRefusal):
				t.Fatalf("%+v, %+v: the job would not be retried", r, m)
			case keep.InSpareMemory() && !m.SpareMemory:
				t.Fatalf("%+v, %+v: kept in memory that is not spare", r, m)
			case m.Presettled && m.Crowded && !m.Transacted && keep.WithinQuota():
				t.Fatalf("%+v, %+v: nothing bounds the number of kept messages", r, m)
			}
		}
	})
}

func TestWait(t *testing.T) {
	for name, c := range map[string]struct {
		Rules
		m    Unroutable
		want Wait
	}{
		"an ordinary message":               {Rules{ordinary, client}, Unroutable{}, WaitForSuccessor},
		"one that is held":                  {Rules{ordinary, client}, Unroutable{Held: true}, WaitForReceiver},
		"a client's job":                    {Rules{workQueue, client}, Unroutable{Settled: true}, WaitForReceiver},
		"a service's job":                   {Rules{workQueue, service}, Unroutable{}, WaitForReceiver},
		"a job that no filter has selected": {Rules{workQueue, client}, Unroutable{Unwanted: true, Undecided: true}, WaitForReceiver},
		"a job from another router":         {Rules{workQueue, router}, Unroutable{FromEdge: true}, WaitForSuccessor},
		"an ordered job from an interior":   {Rules{singleActive, router}, Unroutable{}, WaitForSuccessor},
		"an ordered job from an edge":       {Rules{singleActive, router}, Unroutable{FromEdge: true}, WaitUnlessSentBack},
		"a settled one":                     {Rules{singleActive, router}, Unroutable{FromEdge: true, Settled: true}, WaitForSuccessor},
		"one that a broker has too":         {Rules{singleActive, router}, Unroutable{FromEdge: true, Stored: true}, WaitForSuccessor},
		"a broker's job":                    {Rules{workQueue, broker}, Unroutable{}, WaitForSuccessor},
		"a broker's job in a group":         {Rules{grouped, broker}, Unroutable{}, WaitForReceiver},
		"after the broker has left":         {Rules{grouped, broker}, Unroutable{Settled: true}, WaitNot},
		"at a shutdown":                     {Rules{grouped, broker}, Unroutable{Stopping: true}, WaitNot},
		"a client's job in a group":         {Rules{grouped, client}, Unroutable{Stopping: true}, WaitForReceiver},
		"an accepted job from a router":     {Rules{workQueue, Origin{Peer: Router, Accepted: true}}, Unroutable{}, WaitForReceiver},
		"a dead letter for a broker":        {Rules{waypoint, deadLetter}, Unroutable{}, WaitForReceiver},
		"after its address has ended":       {Rules{releasing, deadLetter}, Unroutable{}, WaitNot},
		"an event":                          {Rules{durable, Origin{Peer: Router, Event: true}}, Unroutable{Subscribed: true}, WaitForReceiver},
		"after its subscription has ended":  {Rules{durable, publisher}, Unroutable{}, WaitNot},
		"an event that is not wanted":       {Rules{shared, publisher}, Unroutable{Subscribed: true, Unwanted: true}, WaitNot},
		"an event with a costly filter":     {Rules{durable, publisher}, Unroutable{Subscribed: true, Undecided: true}, WaitNot},
		"if the uplink can evaluate it":     {Rules{durable, publisher}, Unroutable{Subscribed: true, Undecided: true, AwaitsUplink: true}, WaitForReceiver},
		"but only at its first router":      {Rules{durable, router}, Unroutable{Subscribed: true, Undecided: true, AwaitsUplink: true}, WaitNot},
	} {
		if got := c.Wait(c.m); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestWaitForEveryInput(t *testing.T) {
	messages := all[Unroutable]()
	everyRules(settingsOfQueueing(), func(r Rules) {
		if r.Diverts || r.Outlasts || r.Redeliver {
			return // Wait does not read these
		}
		isOwn := r.From.Peer == Client || r.From.Accepted || r.From.DeadLetter
		for _, m := range messages {
			switch waits := r.Wait(m) == WaitForReceiver; {
			case waits && !m.Held && !r.KeepsJobs() && !r.From.Event && !r.Groups:
				t.Fatalf("%+v, %+v: it waits at an address that keeps no jobs", r, m)
			case !waits && r.WorkQueue && isOwn && !m.Stored && r.Subscription == NoSubscription && !r.From.Event:
				t.Fatalf("%+v, %+v: a job that no other router has would be dropped", r, m)
			}
		}
	})
}

func TestAcceptance(t *testing.T) {
	everyRules([]Settings{{}, {AcceptQueued: true}, *workQueue.Settings, *accepting.Settings}, func(r Rules) {
		want := [2]Acceptance{AcceptWhenDone, AcceptWhenDone} // when it is sent, and when it is handed over
		if r.WorkQueue {
			want[1] = AcceptOnArrival
		}
		if *r.Settings == *accepting.Settings && r.From.Peer == Client {
			want = [2]Acceptance{AcceptUnlessDurable, AcceptUnlessDurable}
		}
		if got := [2]Acceptance{r.Acceptance(false), r.Acceptance(true)}; got != want {
			t.Fatalf("%+v, %+v: got %v, want %v", r.Settings, r, got, want)
		}
	})
}

func TestRetryPeriod(t *testing.T) {
	limited := queueWith(Settings{RetrySeconds: 7})
	limitedShared := Address{Settings: limited.Settings, Subscription: Shared}
	attended, unattended := Retried{}, Retried{Unattended: true}
	for name, c := range map[string]struct {
		Rules
		m    Retried
		want time.Duration
	}{
		"a job whose sender waits":           {Rules{workQueue, client}, attended, 5 * time.Minute},
		"a job that nobody would resend":     {Rules{workQueue, accepted}, unattended, Forever},
		"unless it becomes a dead letter":    {Rules{deadLettered, accepted}, unattended, 5 * time.Minute},
		"or the queue sets a limit":          {Rules{limited, accepted}, unattended, 7 * time.Second},
		"a dead letter":                      {Rules{workQueue, deadLetter}, attended, Forever},
		"a dead letter for a broker":         {Rules{limited, deadLetter}, Retried{ForBroker: true}, Forever},
		"an event of a durable subscriber":   {Rules{durable, publisher}, attended, 15 * time.Second},
		"one whose publisher would not hear": {Rules{durable, accepted}, unattended, Forever},
		"an event of a declared subscriber":  {Rules{declared, publisher}, attended, 5 * time.Minute},
		"an event that is merely shared":     {Rules{limitedShared, publisher}, unattended, 0},
	} {
		if got := c.RetryPeriod(c.m); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
	everyRules(all[Settings](), func(r Rules) {
		if r.RetrySeconds == 0 && r.DeadLetter == "" && r.Subscription != Shared && r.RetryPeriod(unattended) != Forever {
			t.Fatalf("%+v, %+v: a job would be lost without a setting that allows it", r.Settings, r)
		}
	})
}

func TestEnd(t *testing.T) {
	every(func(s Settings) {
		every(func(m Failure) {
			want := EndWithOutcome
			if s.DeadLetter != "" {
				want = map[Failure]End{{OwnJob: true}: EndAsDeadLetter, {OwnJob: true, Looping: true}: EndGivenUp}[m]
			}
			if want == EndAsDeadLetter && !s.WorkQueue {
				want = EndGivenUp
			}
			if got := s.End(m); got != want {
				t.Fatalf("%+v, %+v: got %d, want %d", s, m, got, want)
			}
		})
	})
}
