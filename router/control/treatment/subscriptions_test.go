package treatment

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"sluice/router/forward"
)

// Every declaration that comes into force, or whose treatment changes, must be reported.
func TestChangedDeclarationsAreReported(t *testing.T) {
	sections := []string{
		"prefix: events\ndistribution: topic\nkeepSubscriptionSeconds: 10", "prefix: events/a\ndistribution: topic\nkeepSubscriptionSeconds: 20",
		"pattern: */b\ndistribution: topic\nkeepSubscriptionSeconds: 30", "prefix: events/b\ndistribution: closest", "prefix: other\ndistribution: balanced",
		"pattern: $share/x/events/a", "pattern: $share/x/events/a\nretrySeconds: 7", "pattern: $share/y/events/b\nselector: n = 1", "pattern: $share/z/events/#",
	}
	const topics = "address {\npattern: \"#\"\ndistribution: topic\n}\n"
	r := FromConfig(load(t, ""))
	random := rand.New(rand.NewPCG(1, 2))
	ids := make(map[int]uint64)
	before := make(map[string]forward.Treatment)
	changes := 0
	for step := range 1000 {
		i := random.IntN(len(sections))
		switch {
		case step%10 == 9:
			r.Load(load(t, fmt.Sprintf("router {\ndefaultDistribution: %s\n}\n", []string{"balanced", "topic"}[random.IntN(2)])))
		case ids[i] != 0:
			if err := r.DeleteAddress(ids[i]); err != nil {
				t.Fatal(err)
			}
			delete(ids, i)
		default:
			ids[i], _ = r.CreateAddress(load(t, topics+"address {\n"+sections[i]+"\n}\n").Addresses[1]) // 0 if its pattern is taken
		}
		reported := make(map[string]bool)
		for _, d := range r.TakeChangedDeclarations() {
			reported[d.Spec.Name()] = true
		}
		after := make(map[string]forward.Treatment)
		for _, d := range r.Declared() {
			name := d.Spec.Name()
			after[name] = r.Of(mobile(name))
			if reflect.DeepEqual(before[name], after[name]) {
				continue
			}
			changes++
			if !reported[name] {
				t.Fatalf("step %d: the change of %s is not reported", step, d.Spec.Public())
			}
		}
		if step%10 != 9 && sections[i] == "prefix: other\ndistribution: balanced" && len(reported) > 0 {
			t.Fatalf("step %d: an unrelated section has changed %d declarations", step, len(reported))
		}
		before = after
	}
	if changes < 200 {
		t.Errorf("only %d changes were checked", changes)
	}
}
