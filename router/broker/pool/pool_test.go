package pool

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"sluice/router/broker/containers"
)

func TestObstaclesToAnotherConnection(t *testing.T) {
	for name, c := range map[string]struct {
		change    func(*Pool)
		dedicated bool
		want      string
	}{
		"below the limit":           {func(p *Pool) { p.dialed = maxConnections - 1 }, false, ""},
		"at the limit":              {func(p *Pool) { p.dialed = maxConnections }, true, "connections per connector"},
		"the broker has dialled":    {func(p *Pool) { p.dial = nil }, true, "connects to a listener"},
		"recent failure":            {func(p *Pool) { p.failedAt = time.Now().Add(time.Hour) }, false, "failed: refused"},
		"failure, but for a client": {func(p *Pool) { p.failedAt = time.Now().Add(time.Hour) }, true, ""},
		"old failure":               {func(p *Pool) { p.failedAt = time.Now().Add(-redialDelay) }, false, ""},
	} {
		p := &Pool{dialErr: errors.New("refused")}
		p.dial = func(context.Context, string, func(*containers.Container)) error { return nil }
		c.change(p)
		if got := p.obstacleLocked(c.dedicated); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestNoConnectionIsOpenedAtShutdown(t *testing.T) {
	p := &Pool{primary: newMember(), Start: func(func(context.Context)) bool { return false }}
	if m, err := p.dialLocked("", "app"); m != nil || err == nil || p.dialed != 0 {
		t.Errorf("got %v and %v, and %d connections count", m, err, p.dialed)
	}
}

func TestNameIsTakenOnlyOnAnotherSharedConnection(t *testing.T) {
	for name, c := range map[string]struct {
		owner, others string // of the link's connection; the name of a link on the other connection
		want          bool
	}{
		"same name":            {"", "a", true},
		"another name":         {"", "b", false},
		"dedicated connection": {"app", "a", false},
	} {
		own := &member{owner: c.owner, holds: map[any]int{linkName("a"): 1}}
		other := &member{holds: map[any]int{linkName(c.others): 1}}
		l := &Lease{pool: &Pool{shared: []*member{own, other}}, member: own, request: Request{Name: "a"}}
		if l.NameTaken() != c.want {
			t.Errorf("%s: got %t", name, !c.want)
		}
	}
}
