package queue

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
)

type item struct {
	priority uint8
	age      int
}

func contents(q *Queue[item]) (ages []int) {
	for level := range q.Levels() {
		for _, v := range level {
			ages = append(ages, v.age)
		}
	}
	return ages
}

// The model is a slice that is sorted after each step.
func TestAgainstModel(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 0))
		var q Queue[item]
		var model, taken []item
		for age := range 400 {
			switch op := rng.IntN(20); {
			case op < 10:
				v := item{uint8(rng.IntN(1 + int(seed%Priorities))), age}
				q.Push(v.priority, v)
				model = append(model, v)
			case op < 17 && len(model) > 0:
				first := *q.Peek()
				if got := q.Pop(); first != model[0] || got != first {
					t.Fatalf("seed %d: Peek = %v, Pop = %v, want %v", seed, first, got, model[0])
				}
				taken, model = append(taken, model[0]), model[1:]
			case op < 19 && len(taken) > 0:
				p := taken[0].priority
				back := slices.DeleteFunc(taken, func(v item) bool { return v.priority != p || rng.IntN(4) == 0 })
				slices.SortFunc(back, func(a, b item) int { return a.age - b.age })
				q.PutBack(p, back, func(a, b *item) bool { return a.age < b.age })
				model, taken = append(model, back...), nil
			default:
				m := 1 + rng.IntN(7)
				q.Remove(func(v *item) bool { return v.age%m == 0 })
				model = slices.DeleteFunc(model, func(v item) bool { return v.age%m == 0 })
			}
			slices.SortFunc(model, func(a, b item) int { return cmp.Or(int(b.priority)-int(a.priority), a.age-b.age) })
			if got := contents(&q); !slices.EqualFunc(got, model, func(age int, v item) bool { return age == v.age }) {
				t.Fatalf("seed %d: the queue has %v, want %v", seed, got, model)
			}
			if q.Empty() != (len(model) == 0) || len(model) > 0 && q.Priority() != model[0].priority {
				t.Fatalf("seed %d: Empty = %v and Priority = %d for %v", seed, q.Empty(), q.Priority(), model)
			}
		}
	}
}

func TestPromote(t *testing.T) {
	var q Queue[item]
	for age, priority := range []uint8{1, 1, 1, 3, 5, 7} {
		q.Push(priority, item{priority, age})
	}
	q.Promote(5, func(v *item) bool { return v.age == 1 || v.age == 5 })
	if got, want := contents(&q), []int{5, 4, 0, 1, 3, 2}; !slices.Equal(got, want) {
		t.Errorf("the queue has %v, want %v", got, want)
	}
}

func TestQueueThatNeverEmptiesDoesNotGrow(t *testing.T) {
	var q Queue[item]
	for age := range 100_000 {
		if q.Push(0, item{age: age}); age >= 10 {
			q.Pop()
		}
	}
	if n := cap(q.levels.of[0].items); n > 64 {
		t.Errorf("10 entries have room for %d", n)
	}
}

func TestLongQueuesExchangeMemory(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 0))
	var queues [3]struct {
		Queue[item]
		first, next int
	}
	for range 300 {
		q := &queues[rng.IntN(len(queues))]
		for range rng.IntN(1 << rng.IntN(14)) {
			q.Push(0, item{age: q.next})
			q.next++
		}
		for n := rng.IntN(1 << rng.IntN(16)); n > 0 && q.first < q.next; n-- {
			if got := q.Pop().age; got != q.first {
				t.Fatalf("Pop = %d, want %d", got, q.first)
			}
			q.first++
		}
		if q.Empty() != (q.first == q.next) {
			t.Fatalf("Empty = %v with %d entries", q.Empty(), q.next-q.first)
		}
	}
}
