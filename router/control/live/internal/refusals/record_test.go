package refusals

import (
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"sluice/router/control/measure"
	"sluice/tests/harness/slow"
)

var start = time.Unix(1_800_000_000, 0)

func login(user, host, reason string) measure.Refusal {
	return measure.Refusal{
		Kind: measure.LoginRefusal, User: user, Host: host, Rule: Authentication, AtLogin: true, Reason: reason,
	}
}

func link(user, host, address string) measure.Refusal {
	return measure.Refusal{Kind: measure.LinkRefusal, User: user, Host: host, Address: address, Rule: "group"}
}

func TestRowsExpire(t *testing.T) {
	var rec Record
	rec.Add(login("alice", "10.0.0.3:1000", "wrong password"), start)
	rec.Add(login("bob", "10.0.0.3:1001", "wrong password"), start)
	rec.Add(login("alice", "10.0.0.3:1002", "too many logins wait"), start.Add(9*time.Minute))
	want := login("alice", "10.0.0.3", "too many logins wait")
	want.Count, want.Since, want.Last = 2, start, start.Add(9*time.Minute)
	if rows := rec.Rows(start.Add(11 * time.Minute)); len(rows) != 1 || rows[0].Refusal != want {
		t.Errorf("%+v, want %+v", rows, want)
	}
	if rows := rec.Rows(want.Last.Add(Retention)); len(rows) != 0 || rec.Totals()[measure.LoginRefusal] != 3 {
		t.Errorf("%+v are left, and the totals are %v", rows, rec.Totals())
	}
}

// Somebody who guesses names neither fills the record nor displaces other users.
func TestGuessedNames(t *testing.T) {
	var rec Record
	rec.Add(login("alice", "10.0.0.3:1000", ""), start)
	for i := range 1000 {
		rec.Add(login("user"+strconv.Itoa(i), "10.0.0.4:1", ""), start)
	}
	rows := rec.Rows(start)
	if len(rows) != maxUsers+2 || rows[1].User != "alice" {
		t.Fatalf("%+v", rows)
	}
	if sum := rows[0]; !sum.Others || sum.Host != "10.0.0.4" || sum.Count != 1000-maxUsers {
		t.Errorf("the sum is %+v", sum)
	}
}

// A login excuses a mistyped password, but not a guessed one.
func TestAdmitted(t *testing.T) {
	var rec Record
	rec.Add(login("alice", "10.0.0.3:1000", ""), start)
	rec.Add(login("alice", "10.0.0.4:1000", ""), start)
	for range 100 {
		rec.Add(login("bob", "10.0.0.3:1000", ""), start)
	}
	rec.Admitted("alice", "10.0.0.3:1001")
	rec.Admitted("bob", "10.0.0.3:1001")
	var left []string
	for _, r := range rec.Rows(start) {
		if r.Unresolved > 0 {
			left = append(left, r.User+" "+r.Host)
		}
	}
	if want := []string{"bob 10.0.0.3", "alice 10.0.0.4"}; !slices.Equal(left, want) {
		t.Errorf("%q are left, want %q", left, want)
	}
}

func TestAdmittedOnlySometimes(t *testing.T) {
	var rec Record
	for range maxResolved + 1 {
		rec.Add(login("alice", "10.0.0.3:1000", ""), start)
		rec.Admitted("alice", "10.0.0.3:1001")
	}
	if r := rec.Rows(start)[0]; r.Unresolved != 1 {
		t.Errorf("%+v", r)
	}
}

func heapInUse() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestMillionNames(t *testing.T) {
	slow.Test(t)
	const names = 1_000_000
	var rec Record
	before := heapInUse()
	persistent := link("device", "10.0.0.3", "telemetry")
	rec.Add(persistent, start.Add(-5*time.Second))
	rec.Add(persistent, start)
	now := start
	for i := range names {
		now = now.Add(100 * time.Microsecond)
		name := strconv.Itoa(i)
		switch i * 3 / names {
		case 0:
			rec.Add(link("device", "10.0.0.3:1", name), now)
		case 1:
			rec.Add(link(name, "10.0.0.3:1", "telemetry"), now)
		default:
			rec.Add(link("device", name+":1", "telemetry"), now)
		}
	}
	if grown := heapInUse() - before; grown > 1<<20 {
		t.Errorf("the record takes %d bytes", grown)
	}
	rows := rec.Rows(now)
	var sum uint64
	for _, r := range rows {
		sum += r.Count
	}
	if len(rows) > maxRows || sum != names+2 {
		t.Errorf("%d rows count %d refusals", len(rows), sum)
	}
	persistent.Count, persistent.Since, persistent.Last = 2, start.Add(-5*time.Second), start
	if !slices.ContainsFunc(rows, func(r Row) bool { return r.Refusal == persistent }) {
		t.Error("the persistent refusal was displaced")
	}
}

// A broker chooses the conditions that stand for rules, and a client may choose its tenant.
func TestEveryFieldIsBounded(t *testing.T) {
	var rec Record
	for i := range 10 * maxRows {
		text := strconv.Itoa(i) + strings.Repeat("\x80é", 1000)
		r := link("device", "10.0.0.3", text)
		r.Rule, r.Vhost, r.Reason, r.Container = text, text, text, text
		rec.Add(r, start)
	}
	rows := rec.Rows(start)
	if len(rows) > maxRows {
		t.Errorf("there are %d rows", len(rows))
	}
	for _, r := range rows {
		all := r.Address + r.Rule + r.Vhost + r.Container + r.Reason
		if len(all) > 4*maxName+maxReason+5*len("…") || !utf8.ValidString(all) {
			t.Fatalf("%+v", r)
		}
	}
}
