package guarantees

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
	"sluice/tests/raw"
)

// tenantLine is a line whose routers have the same queues under every prefix. Only the router knows has a listener for tenants.
func tenantLine(line, knows string, edits ...func(*config.Config)) cell {
	c := loggedLine(line)
	logs := c.path.configure
	c.path.configure = func(o *bubble.Options) {
		logs(o)
		queue := func(name, deadLetters string) config.Address {
			a := config.DefaultAddress()
			a.Pattern, a.WorkQueue, a.Retry, a.DeadLetterAddress = "#/"+name, true, 5*time.Minute, deadLetters
			return a
		}
		plain, ordered := queue("q", dead), queue(entries, dead)
		plain.AcceptWhen, ordered.AcceptWhen, ordered.SingleActive = "queued", "queued", true
		o.Addresses = append(o.Addresses, plain, ordered, queue(journal, dead), queue(dead, lastResort), queue(lastResort, ""))
		o.Configure = func(c *config.Config) {
			if c.Router.ID == knows {
				tenants := c.Listeners[0]
				tenants.Port, tenants.MultiTenant = string(edgeTenants), true
				c.Listeners = append(c.Listeners, tenants)
			}
			for _, edit := range edits {
				edit(c)
			}
		}
	}
	return c
}

// confineEdges has the edge routers of A log in to the tenant acme.
func confineEdges(c *config.Config) {
	for i := range c.Listeners {
		if l := &c.Listeners[i]; c.Router.ID == "A" && l.Role == config.RoleEdge {
			l.MultiTenant, l.PolicyVhost = true, "acme"
		}
	}
}

func (r *run) tenantSender(tenant, queue string) *sender {
	c := r.dial("tenant", site{router: r.near.router, hostname: tenant}, edgeTenants)
	return r.senderOn(c.begin(0, false, sessionWindow).attach(amqptest.Sending("tenant", 0, queue)))
}

// sendAsTenant is sendAndLeave for a client of a tenant.
func (r *run) sendAsTenant(tenant, queue string, n int) {
	s := r.tenantSender(tenant, queue)
	s.autoClose = true
	s.send(n)
	r.sleep(time.Second)
}

func (r *run) rejecter(at site, queue string) *worker {
	w := r.worker(at, queue, 100, 0)
	w.decide = func() messaging.DeliveryState { return badInput }
	return w
}

// wantDeadLettersAt rejects the jobs of a queue at r.far, and checks that n dead letters reach the address.
func (r *run) wantDeadLettersAt(queue, address string, n int) {
	r.Helper()
	r.rejecter(r.far, queue)
	r.awaitReceived(time.Minute, n, r.worker(r.far, address, 100, 0))
}

// stopAllButLast stops the routers of the line one after the other.
func (r *run) stopAllButLast() {
	r.Helper()
	for _, router := range r.routers[:len(r.routers)-1] {
		r.timeShutdown(router)
		r.wantLogged(router, 0, "at shutdown")
		r.wantLogged(router, 0, "tenant")
	}
}

func TestTenant_TravelsThroughHandovers(t *testing.T) {
	for i, line := range []string{"A-B", "E-A", "E-A-B-C"} {
		for j, tenant := range []string{"acme", dead, "q", "ünï:ß x", strings.Repeat("t", 250)} {
			for k, bytes := range []int{100, 200 << 10} {
				t.Run(fmt.Sprintf("%s/%.10s/%d", line, tenant, bytes), func(t *testing.T) {
					slow.Diagonal(t, 3, i, j, k)
					c := tenantLine(line, line[:1])
					c.size = size{bytes: bytes}
					executeWithoutLedger(t, c, func(r *run) {
						r.sendAsTenant(tenant, "eu/q", 3)
						r.stopAllButLast()
						r.wantDeadLettersAt(tenant+"/eu/q", tenant+"/"+dead, 3)
					})
				})
			}
		}
	}
}

// A dot separates words in a pattern, but not a tenant from its addresses.
func TestTenant_WithADot(t *testing.T) {
	executeWithoutLedger(t, tenantLine("A-B", "A"), func(r *run) {
		r.sendAsTenant("acme.eu", "q", 3)
		r.stopAllButLast()
		r.wantDeadLettersAt("acme.eu/q", "acme.eu/"+dead, 3)
	})
}

// The first router knows the tenant from its configuration, because an operator has sent the jobs.
func TestTenant_OfAnOperatorsJobs(t *testing.T) {
	executeWithoutLedger(t, tenantLine("A-B", "A"), func(r *run) {
		r.sendAndLeave("acme/q", "acme/q", 3)
		r.stopAllButLast()
		r.wantDeadLettersAt("acme/q", "acme/"+dead, 3)
	})
}

func TestTenant_FirstRouterHasNoDeadLetterAddress(t *testing.T) {
	c := tenantLine("A-B", "A", func(c *config.Config) {
		for i := range c.Addresses {
			if c.Router.ID == "A" {
				c.Addresses[i].DeadLetterAddress = ""
			}
		}
	})
	executeWithoutLedger(t, c, func(r *run) {
		r.sendAsTenant("acme", "q", 3)
		r.stopAllButLast()
		r.wantDeadLettersAt("acme/q", "acme/"+dead, 3)
	})
}

// A prefix is no tenant, and a client cannot make it one.
func TestTenant_ClientCannotStateIt(t *testing.T) {
	executeWithoutLedger(t, tenantLine("A-B", ""), func(r *run) {
		r.worker(r.near, "acme/"+journal, 1, time.Hour)
		s := r.readySender(r.near, "acme/"+journal)
		forged := newTemplate(&messaging.Message{MessageAnnotations: encoding.Map{{Key: amqp.Symbol("x-opt-qd.tenant"), Value: uint64(1)}}}, s.size)
		forged.bare = forged.length() - newTemplate(nil, s.size).length()
		s.enqueue(1, forged)
		r.sleep(time.Second)
		s.conn.abort()
		r.stopAllButLast()
		r.wantDeadLettersAt("acme/"+journal, dead, 1)
	})
}

func TestTenant_TravelsThroughInheritance(t *testing.T) {
	for i, line := range sortedKeys(inheritLines) {
		for j, bytes := range []int{100, 200 << 10} {
			t.Run(fmt.Sprint(line, "/", bytes), func(t *testing.T) {
				slow.Diagonal(t, 2, i, j)
				stopping := inheritLines[line]
				c := tenantLine(line, strings.Split(line, "-")[stopping])
				c.size = size{bytes: bytes}
				executeWithoutLedger(t, c, func(r *run) {
					r.near = site{router: r.routers[stopping]}
					first := r.near.router
					r.stopWithJobsElsewhere("acme/"+entries, workerTroubles["hangs"], func() { r.sendAsTenant("acme", entries, 3) })
					r.wantLogged(first, 0, "tenant")
					if line == "A-B-C" { // C hands the inherited jobs over to B
						r.timeShutdown(r.far.router)
						r.far = site{router: r.routers[1]}
					}
					r.wantDeadLettersAt("acme/"+entries, "acme/"+dead, 3)
				})
			})
		}
	}
}

// The dead letters are handed over or inherited, and then fail again.
func TestTenant_TravelsWithDeadLetters(t *testing.T) {
	for _, inherited := range []bool{false, true} {
		executeWithoutLedger(t, tenantLine("A-B-C", "A"), func(r *run) {
			var reader *worker
			if inherited {
				reader = r.worker(r.far, "acme/"+dead, 100, time.Hour)
			}
			w := r.rejecter(r.near, "acme/q")
			r.sleep(propagation)
			r.sendAsTenant("acme", "q", 3)
			r.awaitReceived(timeout, 3, w)
			r.stopAllButLast()
			if inherited {
				reader.conn.abort()
			}
			r.wantDeadLettersAt("acme/"+dead, "acme/"+lastResort, 3)
		})
	}
}

func TestTenant_ChainOfDeadLetters(t *testing.T) {
	executeWithoutLedger(t, tenantLine("A-B", "A"), func(r *run) {
		r.sendAsTenant("acme", "q", 3)
		r.stopAllButLast()
		r.rejecter(r.far, "acme/q")
		r.wantDeadLettersAt("acme/"+dead, "acme/"+lastResort, 3)
	})
}

// The second router finds the tenant's reader, although it has no neighbour and does not know the tenant.
func TestTenant_JobsAreSetAsideInIt(t *testing.T) {
	executeWithoutLedger(t, tenantLine("A-B", "A"), func(r *run) {
		r.sendAsTenant("acme", "q", 3)
		r.stopAllButLast()
		reader := r.worker(r.far, "acme/"+dead, 100, 0)
		r.sleep(time.Second)
		r.timeShutdown(r.far.router)
		r.awaitReceived(timeout, 3, reader)
	})
}

// A worker at C holds the jobs when A stops. C keeps its copies, which become its own when the worker leaves. It does so for the
// jobs of a waiting sender only if A is its neighbour.
func TestTenant_StaysWithCopiesAtOtherRouters(t *testing.T) {
	for line, senderWaits := range map[string]bool{"A-B-C-D": false, "A-C-D": true} {
		t.Run(line, func(t *testing.T) {
			executeWithoutLedger(t, tenantLine(line, "A"), func(r *run) {
				const queue = "acme/" + journal
				middle := site{router: r.routers[len(r.routers)-2]}
				r.worker(middle, queue, 0, 0)
				holder := r.worker(middle, queue, 3, time.Hour)
				r.sleep(propagation)
				s := r.tenantSender("acme", journal)
				s.autoClose = !senderWaits
				s.send(3)
				r.awaitReceived(timeout, 3, holder)
				r.timeShutdown(r.near.router)
				r.sleep(timeout)
				holder.close()
				outsider := r.worker(r.far, dead, 100, 0)
				r.wantDeadLettersAt(queue, "acme/"+dead, 3)
				r.sleep(timeout)
				if len(outsider.received) > 0 {
					r.Errorf("%d dead letters have left their tenant", len(outsider.received))
				}
			})
		})
	}
}

// wantKeptJobsInTenant lets a worker hold three jobs of acme at the last router but one, which does not know that tenant. Then
// their first router ends, the worker leaves, and a worker at the last router rejects the copies that have been kept.
func (r *run) wantKeptJobsInTenant(name string, send, end func()) {
	r.Helper()
	queue := "acme/" + name
	middle := site{router: r.routers[len(r.routers)-2]}
	r.worker(middle, queue, 0, 0)
	holder := r.worker(middle, queue, 10, time.Hour)
	r.sleep(2 * time.Second)
	send()
	r.awaitReceived(timeout, 3, holder)
	end()
	r.sleep(timeout)
	holder.close()
	outsider := r.worker(r.far, dead, 100, 0)
	insider := r.worker(r.far, "acme/"+dead, 100, 0)
	r.rejecter(r.far, queue)
	r.sleep(time.Minute)
	if len(outsider.received) > 0 || len(insider.received) < 3 {
		r.Errorf("got %d dead letters outside the tenant and %d inside, want none and at least 3", len(outsider.received), len(insider.received))
	}
}

func TestTenant_SurvivesACrashOfTheFirstRouter(t *testing.T) {
	senders := map[string]func(*run){
		"tenant":   func(r *run) { r.tenantSender("acme", journal).send(3) },
		"operator": func(r *run) { r.readySender(r.near, "acme/"+journal).send(3) },
	}
	for _, sender := range sortedKeys(senders) {
		for _, bytes := range []int{100, 200 << 10} {
			t.Run(fmt.Sprint(sender, "/", bytes), func(t *testing.T) {
				c := tenantLine("A-C-D", "A")
				c.size = size{bytes: bytes}
				executeWithoutLedger(t, c, func(r *run) {
					r.wantKeptJobsInTenant(journal, func() { senders[sender](r) }, func() { r.unlocked(r.near.router.Crash) })
				})
			})
		}
	}
}

// The first router has sent jobs of this queue before it learned that acme is a tenant.
func TestTenant_AddedWhileTheQueueIsInUse(t *testing.T) {
	var tenants config.Listener
	c := tenantLine("A-C-D", "", func(c *config.Config) { tenants = c.Listeners[0] })
	executeWithoutLedger(t, c, func(r *run) {
		w := r.worker(r.far, "acme/"+journal, 1, 0)
		s := r.readySender(r.near, "acme/"+journal)
		s.send(1)
		r.awaitReceived(timeout, 1, w)
		w.close()
		tenants.Name, tenants.Port, tenants.MultiTenant = "tenants", string(edgeTenants), true
		r.unlocked(func() {
			if err := r.near.router.CreateListener(tenants); err != nil {
				r.Fatal(err)
			}
		})
		r.wantKeptJobsInTenant(journal, func() { s.send(3) }, func() { r.unlocked(r.near.router.Crash) })
	})
}

// The edge router does not know that it is in a tenant. It takes its jobs back and hands them over to A, so C has two copies of each.
func TestTenant_StaysWithCopiesOfAConfinedEdgeRouter(t *testing.T) {
	executeWithoutLedger(t, tenantLine("E-A-C-D", "", confineEdges), func(r *run) {
		r.wantKeptJobsInTenant("q", func() { r.sendAndLeave("q", "q", 3) }, func() {
			r.timeShutdown(r.near.router)
			r.unlocked(r.routers[1].Crash)
		})
	})
}

// The edge router has logged in to acme. Its own tenant beta is inside acme, and has nothing to do with the mesh's beta.
func TestTenant_OfAConfinedEdgeRouter(t *testing.T) {
	for _, queue := range []string{"q", entries} {
		for _, prefix := range []string{"acme/", "acme/beta/"} {
			t.Run(prefix+queue, func(t *testing.T) {
				knows := map[string]string{"acme/beta/": "E"}[prefix]
				executeWithoutLedger(t, tenantLine("E-A-B", knows, confineEdges), func(r *run) {
					full := "acme/beta/" + queue
					w := r.worker(r.far, full, 20, time.Hour)
					r.sleep(2 * time.Second)
					r.sendAndLeave("beta/"+queue, "beta/"+queue, 3)
					r.sleep(time.Second)
					r.stopAllButLast()
					w.conn.abort()
					r.wantDeadLettersAt(full, prefix+dead, 3)
				})
			})
		}
	}
}

// The names of the edge router lack the tenant, so it must not take their first segment for one.
func TestTenant_InheritedByAConfinedEdgeRouter(t *testing.T) {
	executeWithoutLedger(t, tenantLine("B-A-E", "A", confineEdges), func(r *run) {
		r.near = site{router: r.routers[1]}
		w := r.worker(r.far, "eu/"+entries, 20, time.Hour)
		r.sleep(12 * time.Second)
		r.sendAsTenant("acme", "eu/"+entries, 3)
		r.awaitReceived(timeout, 3, w)
		r.timeShutdown(r.near.router)
		w.conn.abort()
		r.wantDeadLettersAt("eu/"+entries, dead, 3)
	})
}

// A large message travels on a link of its own, and so has to name its address as the edge router does.
func TestTenant_LargeMessagesReachAConfinedEdgeRouter(t *testing.T) {
	for source, target := range map[string]string{"plain": "plain", "q": "q", "$share/s/" + bulletin: bulletin} {
		for _, line := range []string{"A-E", "B-A-E"} {
			t.Run(target+"/"+line, func(t *testing.T) {
				c := tenantLine(line, "", confineEdges)
				c.size, c.rtt = size{bytes: 200 << 10}, 10*time.Millisecond
				executeWithoutLedger(t, c, func(r *run) {
					w := r.worker(r.far, source, 10, 0)
					r.sleep(2 * time.Second)
					r.readySender(r.near, "acme/"+target).send(2)
					r.readySender(r.near, "").sendWith(2, raw.To("acme/"+target))
					r.awaitReceived(timeout, 4, w)
				})
			})
		}
	}
}

func TestTenant_DeadLettersWaitForTheirAddress(t *testing.T) {
	c := tenantLine("A-B", "A", func(c *config.Config) {
		if c.Router.ID == "B" {
			c.Addresses = slices.DeleteFunc(c.Addresses, func(a config.Address) bool { return a.Pattern == "#/"+dead })
		}
	})
	executeWithoutLedger(t, c, func(r *run) {
		r.sendAsTenant("acme", "q", 3)
		r.stopAllButLast()
		r.awaitReceived(timeout, 3, r.rejecter(r.far, "acme/q"))
		r.sleep(500 * time.Millisecond)
		r.wantLogged(r.far.router, 1, "wait in their queue", "acme/"+dead)
		r.sleep(time.Minute)
		r.unlocked(func() { r.far.router.ReloadWith(config.Address{Pattern: "*/" + dead, WorkQueue: true}) })
		r.awaitReceived(timeout, 3, r.worker(r.far, "acme/"+dead, 100, 0))
	})
}
