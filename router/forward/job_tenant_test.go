package forward

import (
	"testing"

	"sluice/amqp/transport"
)

// A depth that a peer has stated can select only a prefix of the queue's own name.
func TestTenantPrefix(t *testing.T) {
	for queue, byDepth := range map[string][3]string{
		"jobs":           {"", "", ""},
		"acme/jobs":      {"", "acme/", "acme/"},
		"acme.eu/jobs":   {"", "acme.eu/", "acme.eu/"},
		"acme/beta/eu/q": {"", "acme/", "acme/beta/"},
	} {
		for depth, want := range byDepth {
			if got := tenantPrefix(queue, depth); got != want {
				t.Errorf("%q at depth %d: got %q, want %q", queue, depth, got, want)
			}
		}
	}
}

// tenantsByDeadLetter puts the queues whose dead-letter address is "dead" into a tenant. Its configuration never changes.
type tenantsByDeadLetter struct {
	FailedJobs
	lookups   int
	meanwhile func() // runs once, during the next lookup
}

func (*tenantsByDeadLetter) ConfigVersion() uint32           { return 1 }
func (*tenantsByDeadLetter) FromTenant(*transport.Conn) bool { return false }

func (r *tenantsByDeadLetter) OfTenant(_, setting string, _ *transport.Conn) bool {
	r.lookups++
	if f := r.meanwhile; f != nil {
		r.meanwhile = nil
		f()
	}
	return setting == "dead"
}

// An address gets its new settings after the version of the configuration has changed, so the version alone cannot reset the cache.
func TestTenancyFollowsTheDeadLetterAddress(t *testing.T) {
	router := new(tenantsByDeadLetter)
	a := NewAddress("M0acme/q", Treatment{WorkQueue: true}, Hooks{Active: &ActiveSet{FailedJobs: router}})
	setDeadLetter := func(setting string) {
		next := a.Control().Treatment()
		next.DeadLetter = setting
		a.Control().SetLimits(next)
	}
	want := func(when string, ofTenant bool, lookups int) {
		t.Helper()
		if got := a.OfTenant(nil); got != ofTenant || router.lookups != lookups {
			t.Errorf("%s: got %v after %d lookups, want %v after %d", when, got, router.lookups, ofTenant, lookups)
		}
	}
	want("at first", false, 1)
	want("from the cache", false, 1)
	setDeadLetter("dead")
	want("after a change", true, 2)

	setDeadLetter("other")
	router.meanwhile = func() { setDeadLetter("dead") }
	want("during a change", false, 3)
	want("after that change", true, 4)
}
