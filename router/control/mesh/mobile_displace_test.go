package mesh

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sluice/buffers"
	"sluice/router/control/mesh/omitted"
	"sluice/router/forward/quota"
)

// A crowdedLine is a limitedLine whose router B has memory for some hundred addresses.
type crowdedLine struct {
	*sim
	t    *testing.T
	uses map[string]quota.Use // at B
}

func newCrowdedLine(t *testing.T) *crowdedLine {
	c := &crowdedLine{limitedLine(t, 1, Config{}), t, map[string]quota.Use{}}
	pool := new(buffers.Pool)
	pool.SetLimit(200_000)
	budget := quota.NewLedger(pool, func() (count, bytes int64) { return 0, 0 }).NewRemote(func(string) int64 { return 0 })
	t.Cleanup(budget.Close)
	c.nodes["B"].engine.SetBudget(budget, func(key string) quota.Use { return c.uses[key] })
	return c
}

func (c *crowdedLine) announce(id, prefix string, n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprintf("M0%s%04d", prefix, i))
		c.localAdd(id, keys[i])
	}
	c.run(time.Second)
	return keys
}

func (c *crowdedLine) attach(key string) {
	c.uses[key] = quota.HasSenders
	c.step(c.nodes["B"], Want{key})
}

func (c *crowdedLine) knows(id, key string) bool {
	_, known := c.nodes["B"].remote[id][key]
	return known
}

// wantCounted checks that each address of a router is either known at B or reported as left out, and that some are.
func (c *crowdedLine) wantCounted(id string) {
	c.t.Helper()
	unknown := len(c.nodes[id].local) - len(c.nodes["B"].remote[id])
	if counted := c.omittedCount("B", omitted.RemoteAddresses, id); counted != unknown || unknown == 0 {
		c.t.Errorf("B lacks %d addresses of %s, and reports %d", unknown, id, counted)
	}
}

func TestDisplace_SendersComeAndGo(t *testing.T) {
	for name, tt := range map[string]struct {
		addresses int
		after     quota.Use
		wait      time.Duration
	}{
		"dormant afterwards": {600, quota.Unused, 0},
		"awake afterwards":   {600, quota.Awake, 0},
		"too many to note":   {2000, quota.Unused, 2 * refetchTimeout},
	} {
		c := newCrowdedLine(t)
		keys := c.announce("A", "a", tt.addresses)
		c.attach(keys[0])
		for i := 1; i < len(keys); i += 1 + tt.addresses/1000*50 {
			c.attach(keys[i])
			if c.run(tt.wait); !c.knows("A", keys[i]) || !c.knows("A", keys[0]) {
				t.Fatalf("%s: an address with a sender is unknown after %d others", name, i)
			}
			c.uses[keys[i]] = tt.after
		}
		c.wantCounted("A")
		requests := c.sent[OpcodeMAR]
		if c.run(time.Minute); c.sent[OpcodeMAR] > requests+1 {
			t.Errorf("%s: %d requests at rest", name, c.sent[OpcodeMAR]-requests)
		}
	}
}

func TestDisplace_SenderWaitsOnlyWhileAllAreUsed(t *testing.T) {
	c := newCrowdedLine(t)
	keys := c.announce("A", "a", 600)
	for _, key := range keys {
		c.attach(key)
	}
	var waiting string
	for _, key := range keys {
		if !c.knows("A", key) {
			waiting = key
		}
	}
	c.wantCounted("A")
	c.uses = map[string]quota.Use{waiting: quota.HasSenders}
	if c.run(crowdedPause + time.Second); !c.knows("A", waiting) {
		t.Error("a sender still waits after all others have left")
	}
	c.wantCounted("A")
}

func TestDisplace_HeaviestRouterGivesWay(t *testing.T) {
	c := newCrowdedLine(t)
	c.announce("A", strings.Repeat("a", 1000), 300)
	light := c.announce("C", "c", 80)
	if c.run(time.Minute); len(c.nodes["B"].remote["C"]) != len(light) {
		t.Errorf("B knows %d of the light router's %d addresses", len(c.nodes["B"].remote["C"]), len(light))
	}
	c.wantCounted("A")
}

// The limit that the log names is that of the address, without the prefix of its key.
func TestLongestAddress(t *testing.T) {
	s := limitedLine(t, 1, Config{})
	e := s.nodes["A"].engine
	longest := "M0" + strings.Repeat("x", 4094)
	s.localAdd("A", longest)
	s.run(time.Second)
	if _, known := s.nodes["C"].remote["A"][longest]; !known {
		t.Error("an address of 4,094 bytes is not announced")
	}
	e.localAdd(longest+"x", TreatmentBalanced)
	if got := fmt.Sprint(e.Ready()); !strings.Contains(got, "longer than 4094 bytes") {
		t.Errorf("one byte more: %s", got)
	}
}
