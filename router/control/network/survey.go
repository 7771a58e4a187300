package network

import (
	"maps"
	"slices"
	"time"

	"sluice/router/address"
	"sluice/router/control/mesh"
	"sluice/router/forward"
)

// A survey is a confirmation (confirm.go) for an address with a new receiver. It goes to the routers that may have messages for the
// address, and each says whether some are still to come (forward/survey.go). Edge routers are asked only if they send to the address.
// They need not answer the question, because their reports precede their confirmations.

// surveyBudget bounds the requests that open surveys have sent to interior routers. Further surveys are postponed, so that
// thousands of receivers that attach together do not flood the mesh.
const surveyBudget = 1024

// A survey waits to be handed to the engine.
type survey struct {
	address *forward.Address
	routers bool // interior routers are asked too
	done    func(forward.SurveyResult)
}

// requestSurvey is forward.ActiveSet.Survey. It is called under the lock of the address.
func (n *Network) requestSurvey(a *forward.Address, routers bool, done func(forward.SurveyResult)) {
	n.mu.Lock()
	n.surveys = append(n.surveys, survey{a, routers, done})
	n.mu.Unlock()
	n.poke()
}

// beginSurvey asks the other routers. By then, the engine has been given all address changes that preceded the request.
func (n *Network) beginSurvey(now time.Time, s survey) {
	c := &n.confirmations
	edges := s.address.Control().SendingEdges()
	if !s.routers {
		n.confirmEdges(edges, func() { s.done(forward.SurveyResult{}) })
		return
	}
	if len(c.surveys)*len(c.routers) >= surveyBudget {
		s.done(forward.SurveyResult{Postponed: true})
		return
	}
	var result forward.SurveyResult
	done := afterCalls(2, func() { s.done(result) })
	n.confirmEdges(edges, done)
	c.number++
	c.surveys[c.number] = func(o mesh.Confirmed) {
		result = forward.SurveyResult{Busy: o.Busy, Complete: o.Complete}
		done()
	}
	n.engine.Take(now, mesh.Confirm{Number: c.number, Survey: s.address.Key, Routers: slices.Sorted(maps.Keys(c.routers))})
}

// surveyed returns the address that another router's survey is about, or nil if it is not in use here.
func (n *Network) surveyed(o mesh.Asked) *forward.Address {
	name, ok := address.ParseKey(o.Survey)
	if !ok {
		return nil
	}
	a, _ := n.cfg.Table.Peek(name)
	return a
}

// completeAnswer adds the state of the surveyed address, if there is one, to an answer that is about to be sent.
func (n *Network) completeAnswer(answer mesh.Answer) mesh.Answer {
	if a := n.surveyed(answer.Asked); a != nil {
		answer.Busy = a.Control().HasMessagesFor(answer.Asked.Asker())
	}
	return answer
}
