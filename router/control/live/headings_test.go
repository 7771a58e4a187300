package live

import (
	"testing"

	"sluice/router/control/measure"
)

func TestEveryKindHasAHeading(t *testing.T) {
	for _, kind := range measure.ProblemKinds {
		if heading(&measure.Problem{Kind: kind, Name: "n"}) == "" {
			t.Errorf("%s has none", kind)
		}
	}
}
