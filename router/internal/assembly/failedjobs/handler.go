package failedjobs

import (
	"strings"
	"sync/atomic"

	"github.com/rs/zerolog"

	"sluice/amqp/transport"
	"sluice/router/address"
	"sluice/router/forward"
	"sluice/router/internal/forwarding/deadletter"
	"sluice/router/internal/forwarding/tap"
	"sluice/router/table"
)

// A Handler is forward.ActiveSet.FailedJobs.
type Handler struct {
	Table     *table.Table
	Treatment func(address.Address) forward.Treatment
	IsTenant  func(vhost string) bool
	Ready     func() bool
	Log       zerolog.Logger // throttled

	MultiTenant atomic.Bool // a listener has that setting
}

// Target acquires the address that a queue's deadLetterAddress means for a sender's jobs, and returns their tenant.
// The address is nil unless it is a work queue or a waypoint.
func (h *Handler) Target(queue, setting string, sender *transport.Conn) (to *forward.Address, tenant string) {
	tenant = h.tenantOf(queue, setting, sender)
	name, rule, ok := h.resolve(setting, tenant)
	if !ok || name.Text == queue {
		return nil, ""
	}
	return h.Table.Acquire(name.WithPhase(address.PhaseDefault + rule.Ingress)), tenant
}

// resolve reports false unless dead letters would wait at the address that the setting means for a tenant.
func (h *Handler) resolve(setting, tenant string) (name address.Address, rule forward.Treatment, ok bool) {
	if name, ok = deadletter.Target(setting, tenant); ok {
		rule = h.Treatment(name)
	}
	return name, rule, rule.Distribution <= forward.Closest && (rule.WorkQueue || rule.Ingress != rule.Egress)
}

// tenantOf returns the prefix of the tenant that a queue belongs to. A multiTenant listener can make a tenant of any
// name, so there one counts that has a dead-letter address of its own.
func (h *Handler) tenantOf(queue, setting string, sender *transport.Conn) string {
	if c, ok := sender.Handler().(*tap.Peer); ok && c.Tenant != "" && strings.HasPrefix(queue, string(c.Tenant)) {
		return string(c.Tenant)
	}
	vhost, _, found := strings.Cut(queue, "/")
	if !found {
		return ""
	}
	tenant := queue[:len(vhost)+1]
	if h.IsTenant(vhost) {
		return tenant
	}
	if h.MultiTenant.Load() {
		if _, rule, ok := h.resolve(setting, tenant); ok && rule.DeadLetter != setting {
			return tenant
		}
	}
	return ""
}

// GivenUp reports n jobs. What completes "the last one ...".
func (h *Handler) GivenUp(key string, n int, what string) {
	h.Table.Topics.CountGivenUp(key, n, what)
	if name, _ := address.ParseKey(key); h.Ready() { // a shutdown has a report of its own
		h.Log.Warn().Str("address", name.Text).Int("jobs", n).
			Msgf("a job was given up: it %s; retrySeconds sets how long a failing job is tried, and deadLetterAddress where it goes then", what)
	}
}
