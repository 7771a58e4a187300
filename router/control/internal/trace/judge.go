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
	// Receivers counts those that the message can reach, now or after waiting. Brokers are among them.
	Receivers int `json:"receivers"`
	// Complete is false if a part of the path is unknown. Notes then say why.
	Complete bool     `json:"complete"`
	Notes    []string `json:"notes,omitempty"`
	Path     *Step    `json:"path"`
}

// maxNotes bounds Result.Notes. The steps have all reasons.
const maxNotes = 10

// precedence lists the statuses of steps by which of them decides for the step above.
var precedence = map[string][]Status{
	All: {Waits, Delivered, Unknown, Refused, Released, Discarded},
	One: {Delivered, Unknown, Waits, Released, Discarded, Refused},
}

// judge sets the status of a step at a router from those below it, and returns the first cause.
func judge(s *Step, router string) Verdict {
	if s.isRouter() {
		router = s.Kind + " " + Clip(s.Name)
	}
	var verdicts []Verdict
	for _, below := range s.Steps {
		verdicts = append(verdicts, judge(below, router))
	}
	order, v := precedence[All], Verdict{Status: None}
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
	// A receiver without credit is the cause of the backlog before it. What lies behind a broker is no concern of the sender.
	inherits := s.Status == "" || s.Kind != Broker && s.Status == Waits && v.Status == Waits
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
	r := &Result{Address: w.Address, Result: v.Status, Notes: w.Notes, Path: w.Root}
	w.Root.walk(func(s *Step) {
		if r.Receivers += s.Count; (s.Kind == Receiver || s.Kind == Broker) && (s.Status == Delivered || s.Status == Waits) {
			r.Receivers++
		}
		if s.Kind == Omitted && s.Status == Unknown {
			r.Notes = appendNote(r.Notes, "some branches were not followed; raise the limit, or trace at a router nearer to them")
		}
	})
	r.Complete = len(r.Notes) == 0
	if v.Status == None { // a receiver has left between two rounds
		r.Result, v.Reason = Released, "there is no receiver"
	}
	switch r.Result {
	case Delivered:
		r.Summary = fmt.Sprintf("The message would be delivered. It can reach %d receivers.", r.Receivers)
		if r.Receivers == 1 {
			r.Summary = "The message would be delivered. It can reach 1 receiver."
		}
	case Waits:
		r.Summary = "The message would wait: " + v.Reason + "."
	case Discarded:
		r.Summary = "The message would be accepted and discarded: " + v.Reason + "."
	case Unknown:
		r.Summary = "It is not known where the message would go: " + v.Reason + "."
	default:
		r.Summary = fmt.Sprintf("The message would be %s: %s.", r.Result, v.Reason)
	}
	return r
}

func appendNote(notes []string, note string) []string {
	if len(notes) >= maxNotes || slices.Contains(notes, note) {
		return notes
	}
	return append(notes, note)
}
