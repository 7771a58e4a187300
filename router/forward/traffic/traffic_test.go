package traffic

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestClosedIsBoundedAndExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Closed
		for i := range 5000 {
			c.Add(fmt.Sprint(i), Client.Counts(1, 0))
		}
		c.Add("0", Broker.Counts(0, 2))
		if n := len(c.All()); n > maxBytes/entryBytes {
			t.Errorf("%d keys are retained", n)
		}
		time.Sleep(retention)
		c.Keep("0")
		c.Expire(time.Now(), func(string) bool { return true }) // too crowded to spare any
		c.Add("new", Client.Counts(0, 3))
		if got, want := fmt.Sprint(c.All()), "map[0:{1 0 0 2} new:{0 3 0 0}]"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}
