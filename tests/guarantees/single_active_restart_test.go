package guarantees

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// watchRoles lets time pass, in which at most one receiver may be active. It returns how many are in the end.
func (r *run) watchRoles(d time.Duration) (active int) {
	r.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); {
		r.sleep(50 * time.Millisecond)
		roles := r.roles()
		active = strings.Count(fmt.Sprint(roles), " active")
		if active > 1 {
			r.Fatalf("the roles are %q after %v", roles, time.Since(r.start))
		}
	}
	return active
}

// Every router has a receiver, which returns before the router's neighbours do.
func TestSingleActive_PlannedRestart(t *testing.T) {
	for _, p := range []path{paths[1], paths[4], placements[5]} {
		for i, id := range p.routers {
			t.Run(p.name+"/"+id, func(t *testing.T) {
				executeWithoutLedger(t, cell{path: p, size: small, rtt: 30 * time.Millisecond}, func(r *run) {
					for _, at := range slices.Backward(r.routers) {
						r.worker(site{router: at}, serial, 1, 0)
						r.watchRoles(time.Second)
					}
					r.unlocked(r.routers[i].Stop)
					r.watchRoles(7 * time.Second)
					r.unlocked(func() { r.routers[i] = r.routers[i].Restart() })
					r.worker(site{router: r.routers[i]}, serial, 1, 0)
					if r.watchRoles(8*time.Second) == 0 {
						r.Error("no receiver is active")
					}
					r.watchRoles(5 * time.Second)
				})
			})
		}
	}
}

func TestSingleActive_StoppedRouterStaysAway(t *testing.T) {
	for _, p := range []path{paths[1], placements[5]} {
		t.Run(p.name, func(t *testing.T) {
			executeWithoutLedger(t, cell{path: p, size: small}, func(r *run) {
				r.worker(r.far, serial, 1, 0)
				r.wantRoles("active")
				r.worker(r.near, serial, 1, 0)
				r.wantRoles("active", "standby")
				r.unlocked(r.routers[1].Stop)
				r.sleep(16 * time.Second)
				r.wantRoles("active", "active")
			})
		})
	}
}

func TestSingleActive_OnlyReceiverOutlastsUplink(t *testing.T) {
	executeWithoutLedger(t, cell{path: paths[3], size: small}, func(r *run) {
		r.worker(r.far, serial, 1, 0)
		r.wantRoles("active")
		r.unlocked(r.routers[0].Stop)
		r.wantRoles("active")
	})
}

// The hub elects at once when it is back, perhaps before the edge router has reconnected.
func TestSingleActive_EdgeWaitsForItsOnlyHub(t *testing.T) {
	executeWithoutLedger(t, cell{path: paths[3], size: small}, func(r *run) {
		w := r.worker(r.far, serial, 1, 0)
		r.wantRoles("active")
		r.worker(r.near, serial, 1, 0)
		r.wantRoles("active", "standby")
		r.unlocked(r.routers[0].Stop)
		r.sleep(time.Second)
		r.sender(r.far, serial).send(1)
		if r.sleep(10 * time.Second); len(w.received) > 0 {
			r.Error("the receiver has stayed active")
		}
		r.awaitReceived(10*time.Second, 1, w)
	})
}

func TestSingleActive_LoneRouterElects(t *testing.T) {
	executeAtSites(t, 1, 0, "balanced", func(r *run, hubs, _ []site) {
		r.worker(hubs[0], serial, 1, 0)
		if r.watchRoles(7*time.Second) == 0 {
			r.Error("no receiver is active")
		}
	})
}

// The producer is at the stopping router too. With a large prefetch, no job waits there.
func TestSingleActive_StoppingRouterFinishesFirst(t *testing.T) {
	for _, p := range []path{placements[1], paths[2]} {
		for _, prefetch := range []int{1, 100} {
			t.Run(fmt.Sprint(p.name, "/", prefetch), func(t *testing.T) {
				executeWithoutLedger(t, cell{path: p, size: small}, func(r *run) {
					first := r.worker(r.near, serial, prefetch, 100*time.Millisecond)
					r.wantRoles("active")
					r.worker(r.far, serial, 1, 0)
					r.readySender(r.near, serial).send(40)
					r.sleep(time.Second)
					r.unlocked(r.near.router.Stop)
					if r.watchRoles(6*time.Second) == 0 {
						r.Error("the standby has not taken over")
					}
					r.wantAllDoneBy(first, time.Second)
				})
			})
		}
	}
}

// B connects to A at once, and so has joined a mesh before C is back.
func TestSingleActive_RestartedRouterReachesOneSideFirst(t *testing.T) {
	executeWithoutLedger(t, cell{path: paths[1], size: small}, func(r *run) {
		r.worker(r.far, serial, 1, 0)
		r.wantRoles("active")
		r.unlocked(r.routers[1].Stop)
		r.sleep(2 * time.Second)
		r.unlocked(r.line[1].Cut)
		r.unlocked(func() { r.routers[1] = r.routers[1].Restart() })
		r.worker(site{router: r.routers[1]}, serial, 1, 0)
		r.watchRoles(10 * time.Second)
	})
}
