package links

import "testing"

func TestCopy_Apart(t *testing.T) {
	shared, reporting := &Sender{}, &Sender{reports: true}
	stream := &Sender{stream: true}
	stream.account = new(account)
	for name, test := range map[string]struct {
		link, to       *Sender
		follows, multi bool
		want           bool
	}{
		"outlet of a hop":                {to: stream},
		"on the receiver's link":         {link: shared, to: shared},
		"stream":                         {link: shared, to: stream, want: true},
		"small message behind a stream":  {link: shared, to: stream, follows: true},
		"stream for a reporting link":    {link: reporting, to: stream},
		"multicast for a reporting link": {link: reporting, to: stream, multi: true, want: true},
	} {
		c := &Copy{outlet: &Outlet{link: test.link}, to: test.to, account: test.to.account, ofShare: test.multi}
		if test.follows {
			c.account = new(account)
		}
		if got := c.UsesSeparateLink(); got != test.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
