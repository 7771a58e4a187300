package table

import (
	"testing"

	"sluice/router/forward"
)

func TestEqualTreatmentsAreShared(t *testing.T) {
	var s shard
	queue, plain := forward.Treatment{WorkQueue: true}, forward.Treatment{}
	first := s.share(queue)
	if s.share(plain) == first || s.share(queue) != first {
		t.Error("only equal treatments should have the same pointer")
	}
	for n := range uint32(3 * maxShared) {
		s.share(forward.Treatment{RetrySeconds: n})
	}
	if len(s.treatments) > maxShared || *first != queue {
		t.Errorf("the shard remembers %d treatments, and the first has become %+v", len(s.treatments), *first)
	}
}
