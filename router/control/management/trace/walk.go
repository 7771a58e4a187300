package trace

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
)

const (
	// DefaultLimit and MaxLimit are for Query.Limit.
	DefaultLimit = 100
	MaxLimit     = 1000
	// MaxAddress and MaxMessage bound a query, in bytes.
	MaxAddress = 2 << 10
	MaxMessage = 32 << 10

	// maxState bounds the state and the answers of a round, in bytes. They must fit in one request to management.
	maxState = 224 << 10
	// minRoom and maxRoom bound one answer. The maximum leaves room for later rounds.
	minRoom = 4 << 10
	maxRoom = 96 << 10
	// maxQuestions is how many questions are asked in one round. maxRounds ends a walk whatever the routers answer.
	maxQuestions = 32
	maxRounds    = 500
	// maxPending and maxVisited are beyond what a real trace reaches. They bound the work for a forged one.
	maxPending = maxState / 64
	maxVisited = 4 * maxRounds
)

// A Tracer fills in the step s with its router's handling of an arriving message. The encoded result should take about room
// bytes at most.
type Tracer func(q *Query, at *Arrival, s *Step, room int)

// A Question is a request that the client sends to a router. Text is opaque for the client.
type Question struct {
	Router string
	Edge   bool
	Text   string
}

// An Answer is the router's reply to a Question, or else why there is none.
type Answer struct {
	Text    string
	Failure string
	Status  int // of the reply, if a failure had one
}

// A Round is a finished trace, or questions and the state that comes back with their answers.
type Round struct {
	Result    *Result
	State     string
	Questions []Question
}

type question struct {
	Query
	At   *Arrival `json:"at"`
	Room int      `json:"room"`
}

// A walk is the state between two rounds.
type walk struct {
	Query
	Root   *Step             `json:"root"`
	Rounds int               `json:"rounds"`
	Notes  []string          `json:"notes,omitempty"`
	Failed map[string]Answer `json:"failed,omitempty"` // by router, so that none is waited for twice

	grown int // bytes that failures have added in this round
}

var errDamaged = errors.New("the state, question or answers of the trace are damaged; start it again")

// Begin starts a trace at the router that root stands for. Access, if not nil, is the verdict of the policy.
func Begin(q Query, root, access *Step, local Tracer) Round {
	first := root
	if access != nil {
		root.Steps = []*Step{access}
		first = access
	}
	if first.Status == "" {
		at := &Arrival{Router: root.Name, Edge: root.Kind == EdgeRouter, Via: ViaSender, To: q.Address, Phase: '0'}
		if q.Anonymous {
			at.Via = ViaAnonymous
		}
		first.merge(fill(local, &q, at, maxRoom))
	}
	return (&walk{Query: q, Root: root}).ask()
}

// Continue takes the answers to the questions of a round, in their order.
func Continue(state string, answers []Answer) (Round, error) {
	var w walk
	if len(state) > maxState || json.Unmarshal([]byte(state), &w) != nil || !w.valid() || !w.Root.valid() {
		return Round{}, errDamaged
	}
	pending := w.pending()
	if len(answers) == 0 || len(answers) > min(len(pending), maxQuestions) {
		return Round{}, errDamaged
	}
	for i, a := range answers {
		var answer *Step
		if a.Failure == "" && (len(a.Text) > maxRoom || json.Unmarshal([]byte(a.Text), &answer) != nil || !answer.valid()) {
			a.Failure = "its answer is not valid"
		}
		if a.Failure != "" {
			w.fail(pending[i], a)
		} else {
			pending[i].merge(answer)
		}
	}
	if len(w.pending()) > maxPending {
		return Round{}, errDamaged
	}
	return w.ask(), nil
}

// Reply answers a Question.
func Reply(text string, local Tracer) (string, error) {
	var q question
	if json.Unmarshal([]byte(text), &q) != nil || !q.valid() || !q.At.valid() {
		return "", errDamaged
	}
	q.Limit = min(max(q.Limit, 1), MaxLimit)
	return encode(fill(local, &q.Query, q.At, min(max(q.Room, minRoom), maxRoom))), nil
}

// fill returns the steps of this router, in at most room bytes.
func fill(local Tracer, q *Query, at *Arrival, room int) *Step {
	s := new(Step)
	local(q, at, s, room*3/4)
	if len(encode(s)) > room {
		s = &Step{Steps: []*Step{tooLarge()}}
	}
	return s
}

func tooLarge() *Step {
	return &Step{Kind: Omitted, Name: "steps", Status: Unknown, Reason: "the trace is too large"}
}

func (q *Query) valid() bool { return len(q.Address) <= MaxAddress && len(q.Message) <= MaxMessage }

func (s *Step) valid() bool {
	return s != nil && (s.Next == nil || s.Next.valid()) && !slices.ContainsFunc(s.Steps, func(s *Step) bool { return !s.valid() })
}

// valid reports whether an arrival is well-formed. Only a lookup may have Then, which must be the arrival of a message.
func (a *Arrival) valid() bool {
	switch {
	case a == nil || len(a.Visited) > maxVisited:
		return false
	case a.Via == ViaLookup:
		return a.Then != nil && a.Then.Via != ViaLookup && a.Then.valid()
	}
	return a.Then == nil
}

// encode returns v as JSON. Marshalling cannot fail for the types of this package.
func encode(v any) string {
	b, _ := json.Marshal(v)
	return string(b)
}

// merge completes a step with the answer of its router.
func (s *Step) merge(answer *Step) {
	s.Next = answer.Next
	s.Steps = answer.Steps
	s.Choice = answer.Choice
	s.Waiting = s.Waiting + answer.Waiting
	s.WaitReasons = answer.WaitReasons
	if answer.Otherwise != nil {
		s.Otherwise = answer.Otherwise
	}
	if answer.Status != "" && s.Kind != Broker {
		s.Status = answer.Status
		s.Reason = answer.Reason
	}
}

func (w *walk) pending() (list []*Step) {
	w.Root.walk(func(s *Step) {
		if s.Next != nil {
			list = append(list, s)
		}
	})
	return list
}

// fail handles a step whose router has not answered. If other routers can supply part of the path, questions to them are
// still scheduled.
func (w *walk) fail(s *Step, a Answer) {
	at := s.Next
	old := a.Status == http.StatusNotImplemented
	a.Failure = Clip(a.Failure)
	if w.Failed == nil {
		w.Failed = map[string]Answer{}
	}
	w.Failed[at.Router] = Answer{Failure: a.Failure, Status: a.Status}
	reason := "could not be asked (" + a.Failure + ")"
	if old {
		reason = "does not support trace (Qpid Dispatch)"
	}
	w.Notes = appendNote(w.Notes, "router "+Clip(at.Router)+" "+reason)
	s.Next = nil
	switch {
	case at.Via == ViaLookup:
		s.Next = at.Then
		s.Next.Uplink = &Uplink{Receivers: true}
		return
	case !s.isRouter():
		s.Steps = []*Step{{Kind: Omitted, Name: "steps", Status: Unknown, Reason: "router " + at.Router + " " + reason}}
		return
	case !old || len(at.Behind) == 0:
		s.Set(Unknown, "it %s", reason)
		return
	}
	s.Detail = reason
	s.Choice = All
	for _, id := range at.Behind {
		if w.grown > maxState { // each of these steps repeats the arrival
			s.Steps = append(s.Steps, tooLarge())
			break
		}
		next := *at
		next.Router = id
		next.For = id
		next.Behind = nil
		behind := &Step{Kind: Router, Name: id, Detail: "by an unknown path", Next: &next}
		if id == at.Router {
			behind = &Step{Kind: Receiver, Name: "unknown", Status: Unknown, Reason: "the router announces receivers, but cannot list them"}
		}
		s.Steps = append(s.Steps, behind)
		w.grown += len(encode(behind))
	}
}

// ask begins the next round.
func (w *walk) ask() Round {
	for again := true; again; {
		again = false
		for _, s := range w.pending() {
			if a, failed := w.Failed[s.Next.Router]; failed {
				w.fail(s, a)
				again = true
			}
		}
	}
	w.Rounds++
	pending := w.pending()
	state := encode(w)
	free := maxState - len(state)
	n := min(len(pending), maxQuestions, free/minRoom)
	if n <= 0 || w.Rounds > maxRounds {
		for _, s := range pending {
			s.Next, s.Steps = nil, []*Step{tooLarge()}
		}
		return Round{Result: w.finish()}
	}
	round := Round{State: state}
	for _, s := range pending[:n] {
		round.Questions = append(round.Questions, Question{s.Next.Router, s.Next.Edge, encode(question{w.Query, s.Next, free / n})})
	}
	return round
}
