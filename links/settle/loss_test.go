package settle

import (
	"testing"

	"sluice/amqp/messaging"
)

func TestMayMeanLoss_OnlyPlainFailures(t *testing.T) {
	for name, test := range map[string]struct {
		outcome messaging.DeliveryState
		want    bool
	}{
		"released":           {messaging.Released, true},
		"failed":             {Failed, true},
		"rejected":           {messaging.Rejected(nil), false},
		"not failed":         {messaging.Modified(false, false, nil), false},
		"undeliverable here": {messaging.Modified(true, true, nil), false},
		"annotated":          {Modified(true, KeyReturned), false},
	} {
		if got := MayMeanLoss(&test.outcome); got != test.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
