package trace

import (
	"fmt"
	"slices"
)

// A Result is a finished trace.
type Result struct {
	Address string `json:"address"`
	Result  Status `json:"result"`
	Summary string `json:"summary"`
	// Receivers counts the receivers that the message can reach, now or after waiting. A broker counts if the path ends
	// there.
	Receivers int `json:"receivers"`
	// Complete is false if a part of the path is unknown. Notes then say why.
	Complete bool     `json:"complete"`
	Notes    []string `json:"notes,omitempty"`
	Path     *Step    `json:"path"`
}

// maxNotes bounds Result.Notes. The steps have all reasons.
const maxNotes = 10

// precedence ranks the statuses for each Choice. The first status in the list that any child step has decides the status of
// the parent.
var precedence = map[string][]Status{
	All: {Waits, Delivered, Unknown, Refused, Released, Discarded},
	One: {Delivered, Unknown, Waits, Released, Discarded, Refused},
}

// judge sets the status of a step at a router from the statuses of the steps below it, and returns the verdict with the
// first cause.
func judge(s *Step, router string) Verdict {
	if s.isRouter() {
		router = s.Kind + " " + Clip(s.Name)
	}
	var verdicts []Verdict
	for _, below := range s.Steps {
		verdicts = append(verdicts, judge(below, router))
	}
	order := precedence[All]
	v := Verdict{Status: None}
	if s.Choice == One {
		order = precedence[One]
	}
	for _, status := range order {
		if i := slices.IndexFunc(verdicts, func(v Verdict) bool { return v.Status == status }); i >= 0 {
			v = verdicts[i]
			break
		}
	}
	if v.Status == None && s.Status == "" && s.Otherwise != nil {
		s.Set(s.Otherwise.Status, "%s", s.Otherwise.Reason)
	}
	// If a step and a step below it both wait, the lower one, such as a receiver without credit, is the cause. But the steps
	// behind a broker do not affect the sender.
	inherits := s.Status == "" || (s.Kind != Broker && s.Status == Waits && v.Status == Waits)
	switch {
	case s.Status == Skipped && s.Reason == TooSlow: // the sender gets the message back unless another receiver takes it
		v = Verdict{Released, fmt.Sprintf("%s %s is skipped as too slow", s.Kind, s.Name)}
	case s.Status == Skipped && s.Selector != "":
		v = Verdict{Discarded, "no selector matches the message"}
	case inherits:
		s.Status = v.Status
	case s.isRouter():
		v = Verdict{s.Status, router + ": " + s.Reason}
	default:
		v = Verdict{s.Status, fmt.Sprintf("%s %s at %s: %s", s.Kind, s.Name, router, s.Reason)}
	}
	s.Otherwise = nil
	s.describe()
	return v
}

func (w *walk) finish() *Result {
	v := judge(w.Root, "")
	ends := pathEnds(w.Root)
	r := &Result{Address: w.Address, Result: v.Status, Receivers: ends.receivers + ends.brokers, Notes: w.Notes, Path: w.Root}
	uncertain := false
	w.Root.walk(func(s *Step) {
		uncertain = uncertain || s.Status == Unknown
		if s.Kind == Omitted && s.Status == Unknown {
			r.Notes = appendNote(r.Notes, "some branches were not followed; raise the limit, or trace at a router nearer to them")
		}
	})
	r.Complete = len(r.Notes) == 0
	if v.Status == None { // a receiver has left between two rounds
		r.Result = Released
		v.Reason = "there is no receiver"
	}
	subject := "The message"
	if uncertain || !r.Complete {
		subject = "As far as its path is known, the message"
	}
	switch r.Result {
	case Delivered:
		r.Summary = subject + " " + recipients(w.Root)
	case Waits:
		r.Summary = subject + " would wait: " + v.Reason + "."
	case Discarded:
		r.Summary = subject + " would be accepted and discarded: " + v.Reason + "."
	case Unknown:
		r.Summary = "It is not known where the message would go: " + v.Reason + "."
	default:
		r.Summary = fmt.Sprintf("%s would be %s: %s.", subject, r.Result, v.Reason)
	}
	return r
}

// recipients describes the receivers or brokers to which the routers would pass the message. The routers cannot know the
// message's outcome, or how a broker would route it.
func recipients(root *Step) string {
	first := firstEnds(root)
	text := "can reach " + first.String() + ", which may still reject or release it."
	if first == (endCount{brokers: 1}) {
		text = "would be passed to the broker, which may still refuse it, for example if the queue does not exist."
	}
	if behind := pathEnds(root).receivers - first.receivers; behind > 0 {
		text += " If the broker forwards it, it can reach " + endCount{receivers: behind}.String() + " from there."
	}
	return text
}

// firstEnds counts where the message first leaves the routers, at and below s.
func firstEnds(s *Step) endCount {
	switch reached := s.Status == Delivered || s.Status == Waits; {
	case reached && s.Kind == Receiver:
		return endCount{receivers: 1}
	case reached && s.Kind == Broker:
		return endCount{brokers: 1}
	case s.Kind == Broker:
		return endCount{}
	}
	n := endCount{receivers: s.Count}
	for _, below := range s.Steps {
		more := firstEnds(below)
		n.receivers = n.receivers + more.receivers
		n.brokers = n.brokers + more.brokers
	}
	return n
}

// endCount counts where the paths of a message end.
type endCount struct{ receivers, brokers int }

// pathEnds counts the ends of the paths at and below s. A waypoint's broker counts only if no receiver or broker behind it
// gets the message.
func pathEnds(s *Step) endCount {
	n := endCount{receivers: s.Count}
	for _, below := range s.Steps {
		more := pathEnds(below)
		n.receivers = n.receivers + more.receivers
		n.brokers = n.brokers + more.brokers
	}
	switch {
	case s.Status != Delivered && s.Status != Waits:
	case s.Kind == Receiver:
		n.receivers++
	case s.Kind == Broker && n == endCount{}:
		n.brokers++
	}
	return n
}

func (n endCount) String() string {
	plural := func(n int, kind string) string {
		if n == 1 {
			return "1 " + kind
		}
		return fmt.Sprintf("%d %ss", n, kind)
	}
	switch {
	case n.brokers == 0:
		return plural(n.receivers, Receiver)
	case n.receivers == 0:
		return plural(n.brokers, Broker)
	}
	return plural(n.receivers, Receiver) + " and " + plural(n.brokers, Broker)
}

func appendNote(notes []string, note string) []string {
	if len(notes) >= maxNotes || slices.Contains(notes, note) {
		return notes
	}
	return append(notes, note)
}
