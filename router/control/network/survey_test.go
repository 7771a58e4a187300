package network

import (
	"fmt"
	"testing"
	"time"

	"sluice/router/control/mesh"
	"sluice/router/forward"
)

func TestSurveysArePostponedBeyondTheBudget(t *testing.T) {
	s := newScenario(t)
	for i := range surveyBudget {
		s.confirmations.routers[fmt.Sprint("R", i)] = struct{}{}
	}
	a := forward.NewAddress("M0jobs", forward.Treatment{}, forward.Hooks{})
	var got []forward.SurveyResult
	request := survey{a, true, func(r forward.SurveyResult) { got = append(got, r) }}
	s.beginSurvey(time.Now(), request)
	s.beginSurvey(time.Now(), request)
	equal(t, "answers while the first survey is open", got, []forward.SurveyResult{{Postponed: true}})
	s.confirmed(mesh.Confirmed{Number: 1, Busy: true})
	equal(t, "the answer to the first", got[1], forward.SurveyResult{Busy: true})
	s.beginSurvey(time.Now(), request)
	equal(t, "answers after a third request", len(got), 2)
}
