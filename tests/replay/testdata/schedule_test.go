package schedule

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func printSchedule() {
	var mu sync.Mutex
	var group sync.WaitGroup
	var events []int
	byPointer := map[*int]bool{}
	for i := range 20 {
		byPointer[&i] = true
		group.Go(func() {
			time.Sleep(time.Second)
			mu.Lock()
			defer mu.Unlock()
			events = append(events, i, rand.IntN(10))
		})
	}
	group.Wait()
	for p := range byPointer {
		events = append(events, *p)
	}
	fmt.Println("schedule:", events)
}

func TestFails(t *testing.T) {
	t.Run("a name's [odd] parts", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			printSchedule()
			t.Fail()
		})
	})
}

func TestPanics(t *testing.T) {
	synctest.Test(t, func(*testing.T) {
		printSchedule()
		go panic("in a router")
		synctest.Wait()
	})
}
