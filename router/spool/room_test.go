package spool

import "testing"

// fill lets a queue of the tenant grow for as long as it may, and returns its share in thousandths of the room.
func fill(r *room, tenant string) int64 {
	s := &share{tenant: tenant}
	for r.take(s, 1000, 1000, s.used == 0) > 0 {
	}
	return s.used * 1000 / r.capacity
}

func TestAbsentQueuesLeaveRoom(t *testing.T) {
	for name, c := range map[string]struct {
		tenants []string
		want    []int64
	}{
		"queues":             {[]string{"", "", "", "", ""}, []int64{700, 140, 28, 7, 7}},
		"queues of a tenant": {[]string{"a/", "a/", "a/", "b/", ""}, []int64{490, 98, 19, 149, 94}},
	} {
		r := &newDirectory(nil, "", 10_000_000).room
		for i, tenant := range c.tenants {
			if got := fill(r, tenant); got < c.want[i]-1 || got > c.want[i]+1 {
				t.Errorf("%s: queue %d gets %d thousandths, want %d", name, i, got, c.want[i])
			}
		}
	}
}

func TestRoomFollowsTheFreeSpace(t *testing.T) {
	r := &newDirectory(nil, "", 10<<30).room
	for _, c := range []struct{ free, total, want int64 }{{100 << 30, 200 << 30, 10 << 30}, {1 << 30, 200 << 30, 768 << 20}, {50 << 20, 100 << 20, 45 << 20}, {0, 1 << 30, 0}} {
		r.setSpace(c.free, c.total)
		if _, got := r.usage(); got != c.want {
			t.Errorf("%+v: the capacity is %d", c, got)
		}
	}
}
