package trace

import (
	"errors"
	"strings"
	"testing"
)

// passOn is a Tracer that always sends the message to router B.
func passOn(_ *Query, _ *Arrival, s *Step, _ int) {
	s.Steps = []*Step{{Kind: Router, Name: "B", Next: &Arrival{Router: "B", Via: ViaInterior}}}
}

func TestContinueRefusesDamagedRounds(t *testing.T) {
	state := Begin(Query{Address: "q"}, &Step{Kind: Router, Name: "A"}, nil, passOn).State
	one := []Answer{{Text: "{}"}}
	for name, c := range map[string]struct {
		state   string
		answers []Answer
	}{
		"long state":   {state + strings.Repeat(" ", maxState), one},
		"cut state":    {state[:len(state)-1], one},
		"long address": {strings.Replace(state, `"q"`, `"`+strings.Repeat("q", MaxAddress+1)+`"`, 1), one},
		"no answer":    {state, nil},
		"two answers":  {state, append(one, one...)},
	} {
		if _, err := Continue(c.state, c.answers); !errors.Is(err, errDamaged) {
			t.Errorf("%s: got %v", name, err)
		}
	}
	for text, valid := range map[string]bool{"{}": true, "{": false, "null": false, "{}" + strings.Repeat(" ", maxRoom): false} {
		round, err := Continue(state, []Answer{{Text: text}})
		if err != nil || round.Result == nil || strings.Contains(encode(round.Result), "its answer is not valid") == valid {
			t.Errorf("answer %.9q: got %s, %v", text, encode(round), err)
		}
	}
}

func TestWalkEndsAfterTheLastRound(t *testing.T) {
	for rounds, ends := range map[int]bool{maxRounds - 1: false, maxRounds: true} {
		w := walk{Root: &Step{Kind: Router, Name: "A"}, Rounds: rounds}
		passOn(nil, nil, w.Root, 0)
		if got := w.ask(); (got.Result != nil) != ends {
			t.Errorf("after %d rounds: got %s", rounds, encode(got))
		}
	}
}

func TestLimitsOfAQuestion(t *testing.T) {
	for i, c := range []struct {
		query Query
		valid bool
	}{
		{Query{Address: strings.Repeat("q", MaxAddress), Message: make([]byte, MaxMessage)}, true},
		{Query{Address: strings.Repeat("q", MaxAddress+1)}, false},
		{Query{Message: make([]byte, MaxMessage+1)}, false},
	} {
		if _, err := Reply(encode(question{Query: c.query, At: new(Arrival)}), passOn); (err == nil) != c.valid {
			t.Errorf("case %d: got %v", i, err)
		}
	}
	verbose := func(_ *Query, _ *Arrival, s *Step, _ int) { s.Detail = strings.Repeat("d", minRoom) }
	if got, err := Reply(encode(question{At: new(Arrival)}), verbose); err != nil || got != encode(&Step{Steps: []*Step{tooLarge()}}) {
		t.Errorf("an answer beyond its room: got %.80s, %v", got, err)
	}
}

func TestBrokerStepKeepsItsStatus(t *testing.T) {
	for kind, want := range map[string]Status{Router: Refused, Broker: Delivered} {
		s := Step{Kind: kind, Status: Delivered, Waiting: 1}
		s.merge(&Step{Status: Refused, Waiting: 2})
		if s.Status != want || s.Waiting != 3 {
			t.Errorf("got %+v, want status %v", s, want)
		}
	}
}
