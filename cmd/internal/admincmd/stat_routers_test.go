package admincmd

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
	"sluice/cmd/internal/management"
)

func TestWatchContinuesAfterAnError(t *testing.T) {
	for _, c := range []struct {
		connected bool
		err       error
		want      bool
	}{
		{true, &client.Error{Err: io.EOF}, true},
		{false, &client.Error{Err: io.EOF}, false},
		{true, &client.Error{Err: io.EOF, Usage: true}, false},
		{true, &management.StatusError{Code: 403}, false},
		{true, &management.NoAnswer{}, true},
	} {
		s := statRun{Agents: &command.Agents{}, connected: c.connected}
		if got := s.lost(c.err); got != c.want {
			t.Errorf("connected %v, %#v: got %v", c.connected, c.err, got)
		}
	}
}

func TestRouterIDWithAComma(t *testing.T) {
	for _, c := range []struct{ existing, want []string }{
		{nil, []string{"A", "B"}},
		{[]string{"A,B"}, []string{"A,B"}},
		{[]string{"A,B", "A"}, []string{"A", "B"}},
	} {
		find := func(_ context.Context, id string) error {
			if !slices.Contains(c.existing, id) {
				return errors.New("no such router")
			}
			return nil
		}
		if got := splitIDs(t.Context(), []string{"A,B"}, find); !slices.Equal(got, c.want) {
			t.Errorf("with the routers %q: got %q, want %q", c.existing, got, c.want)
		}
	}
}
