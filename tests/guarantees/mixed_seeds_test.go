package guarantees

import (
	"encoding/json"
	"flag"
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp"
)

var (
	mixedFirst   = flag.Int("mixed.first", -1, "first seed of the mixed test; by default 0, or a random one with -mixed.time")
	mixedSeeds   = flag.Int("mixed.seeds", 0, "number of seeds; by default 40, 14 with -short, or unlimited with -mixed.time")
	mixedTime    = flag.Duration("mixed.time", 0, "how long to go on with further seeds")
	mixedTwice   = flag.Int("mixed.twice", 3, "number of seeds that run twice under the seeded scheduler, and must give the same trace; at most 1 with -short")
	mixedWith    = flag.String("mixed.with", "", "features that every run has, separated by commas")
	mixedWithout = flag.String("mixed.without", "", "features that no run has, separated by commas")
)

// ciSeeds is the number of seeds that run without -short and other flags.
const ciSeeds = 40

// TestMixed runs everything at once: each seed draws a topology, kinds of addresses, messages and
// clients, and faults. Each has a process of its own, so it replays alone, and a panic ends no other.
func TestMixed(t *testing.T) {
	if *mixedSeeds == 1 {
		runSeed(t, max(*mixedFirst, 0))
		return
	}
	var (
		mu      sync.Mutex
		running sync.WaitGroup
		failed  []int
		total   = coverage{}
	)
	slots, failFast := make(chan struct{}, runtime.NumCPU()), flag.Lookup("test.failfast").Value.String() == "true"
	for i, seed := range chosenSeeds() {
		slots <- struct{}{}
		if failFast && t.Failed() {
			break
		}
		running.Go(func() {
			defer func() { <-slots }()
			twice := i < *mixedTwice && (i == 0 || !testing.Short())
			c, err := runSeedProcess(seed, twice && seeded())
			mu.Lock()
			defer mu.Unlock()
			total.add(c)
			if err != nil {
				failed = append(failed, seed)
				t.Errorf("seed %d: %v", seed, err)
			}
		})
	}
	running.Wait()
	total.report(t)
	if len(failed) > 0 {
		slices.Sort(failed)
		t.Errorf("%d seeds failed: %v; repeat one with -mixed.first=SEED -mixed.seeds=1", len(failed), failed)
	}
}

// seeded reports whether tests/replay schedules the test.
func seeded() bool { return os.Getenv("SEED_ROOT") != "" && os.Getenv("SEED") != "" }

// chosenSeeds numbers the seeds that the flags ask for.
func chosenSeeds() iter.Seq2[int, int] {
	first, n, began := max(*mixedFirst, 0), *mixedSeeds, time.Now()
	if *mixedFirst < 0 && *mixedTime > 0 {
		first = rand.IntN(1e9)
	}
	switch {
	case n > 0, *mixedTime > 0:
	case testing.Short():
		n = roundSeeds
	default:
		n = ciSeeds
	}
	return func(yield func(int, int) bool) {
		for i := 0; n == 0 || i < n; i++ {
			timeIsUp := *mixedTime > 0 && time.Since(began) >= *mixedTime
			if timeIsUp || !yield(i, first+i) {
				return
			}
		}
	}
}

func runSeed(t *testing.T, seed int) {
	p, err := drawPlan(uint64(seed), *mixedWith, *mixedWithout)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Printf("seed %d: %v\n", seed, p)
	t.Run(fmt.Sprint("Seed", seed), func(t *testing.T) {
		t.Setenv("SEED_ORIGIN", fmt.Sprint(p.origin))
		synctest.Test(t, func(t *testing.T) {
			if seeded() && amqp.FirstSerial != p.origin {
				t.Fatalf("the counters begin at %d", amqp.FirstSerial)
			}
			encoded, _ := json.Marshal(runMixed(t, p))
			fmt.Printf("counts %s\n", encoded)
		})
	})
}

var (
	countsLine = regexp.MustCompile(`(?m)^counts (.*)`)
	traceLine  = regexp.MustCompile(`(?m)^trace .*`)
)

// runSeedProcess is runSeed in a new process. If it runs twice, the second one collects garbage at another pace.
func runSeedProcess(seed int, twice bool) (c coverage, err error) {
	args := []string{"-test.run=^TestMixed$", "-test.timeout=10m", "-mixed.seeds=1", fmt.Sprint("-mixed.first=", seed)}
	if *mixedWith+*mixedWithout != "" {
		args = append(args, "-mixed.with="+*mixedWith, "-mixed.without="+*mixedWithout)
	}
	run := func(env ...string) ([]byte, error) {
		cmd := exec.Command(os.Args[0], args...)
		cmd.Env = slices.Concat(os.Environ(), env, []string{"SEED_TRACE=1"})
		return cmd.CombinedOutput()
	}
	out, err := run("GOGC=400")
	counts := countsLine.FindSubmatch(out)
	if err != nil || counts == nil {
		return nil, fmt.Errorf("%w\n%s", err, out)
	}
	if err := json.Unmarshal(counts[1], &c); err != nil || !twice {
		return c, err
	}
	again, _ := run("GOGC=150")
	if first, second := traceLine.Find(out), traceLine.Find(again); first == nil || !slices.Equal(first, second) {
		return c, fmt.Errorf("two runs differ; SEED_TRACE=writes shows where:\n%s\n%s", first, second)
	}
	c[replayedRuns]++
	return c, nil
}
