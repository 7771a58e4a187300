package containers

import (
	"slices"
	"testing"
)

// heard keeps what a follower was told.
type heard []string

func (h *heard) ContainerUp(c *Container)   { *h = append(*h, "up "+c.ID) }
func (h *heard) ContainerDown(c *Container) { *h = append(*h, "down "+c.ID) }

func TestFollow(t *testing.T) {
	var cs Containers
	var early, late heard
	cs.Follow(&early)
	cs.Up(&Container{Connection: 1, ID: "a"})
	cs.Up(&Container{Connection: 2, ID: "b"})
	cs.Down(1)
	cs.Down(1)
	cs.Down(3)
	cs.Follow(&late)
	cs.Down(2)
	if want := (heard{"up a", "up b", "down a", "down b"}); !slices.Equal(early, want) {
		t.Errorf("one that was there before has heard %q, want %q", early, want)
	}
	if want := (heard{"up b", "down b"}); !slices.Equal(late, want) {
		t.Errorf("one that came late has heard %q, want %q", late, want)
	}
}

func TestSelector(t *testing.T) {
	broker := &Container{ID: "broker", Name: "to-broker"}
	nameless := &Container{}
	for _, c := range []struct {
		s          Selector
		to         *Container
		isSelected bool
	}{
		{Selector{ID: "broker"}, broker, true},
		{Selector{Name: "to-broker"}, broker, true},
		{Selector{ID: "to-broker"}, broker, false},
		{Selector{Name: "broker"}, broker, false},
		{Selector{}, nameless, false},
	} {
		if got := c.s.Selects(c.to); got != c.isSelected {
			t.Errorf("%+v selects %+v: %v", c.s, c.to, got)
		}
	}
}
