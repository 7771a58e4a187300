package forward

import "testing"

func TestReplies_Unread(t *testing.T) {
	var r replies
	for i, c := range []struct {
		underWay int
		done     uint32
		unread   bool
	}{{5, 0, false}, {5, 0, true}, {4, 1, false}, {4, 1, true}, {0, 1, false}} {
		if got := r.unread(c.underWay, c.done, int64(i+1)*unreadPatience); got != c.unread {
			t.Errorf("look %d: unread is %v", i, got)
		}
	}
}
