package store

import (
	"errors"
	"slices"
	"testing"
)

// A later step may have taken what an earlier one gave up, such as a port, so it is undone first.
func TestAbortUndoesInReverseOrder(t *testing.T) {
	var ran []string
	failure := errors.New("the last step fails")
	_, err := New().change(nil, func(tx *Tx) error {
		for _, step := range []string{"a", "b", "c"} {
			tx.OnAbort(func() { ran = append(ran, "undo "+step) })
			tx.OnCommit(func() { ran = append(ran, "commit "+step) })
		}
		return failure
	})
	if want := []string{"undo c", "undo b", "undo a"}; !errors.Is(err, failure) || !slices.Equal(ran, want) {
		t.Errorf("ran %q with error %v, want %q", ran, err, want)
	}
}
