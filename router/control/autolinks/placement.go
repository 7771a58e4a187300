package autolinks

import (
	"slices"

	"sluice/router/broker/pool"
)

// place assigns each job the connection that it runs on, and returns the jobs that can run now. An attach waits in
// a.unplaced while its connection is being dialed.
func (a *Agent) place(jobs []job) (ready []job) {
	for _, j := range jobs {
		if _, attach := j.Action.(Attach); attach {
			if p := a.Pools.Of(j.at.Conn); p != nil {
				j.lease, _ = p.Acquire(pool.Request{Notify: a.poke})
				a.unplaced = append(a.unplaced, j)
				continue
			}
		} else if j.link != nil {
			j.at = j.link.at
		} else if i := slices.IndexFunc(a.unplaced, func(o job) bool { return o.pair() == j.pair() }); i >= 0 {
			a.unplaced[i].lease.Release()
			a.unplaced = slices.Delete(a.unplaced, i, i+1)
		}
		ready = append(ready, j)
	}
	a.unplaced = slices.DeleteFunc(a.unplaced, func(j job) bool {
		at, err := j.lease.Result()
		j.at = at
		if at != nil {
			ready = append(ready, j)
		} else if err != nil {
			a.tell(Ended{Pair: j.pair(), Why: err.Description})
		}
		return at != nil || err != nil
	})
	return ready
}
