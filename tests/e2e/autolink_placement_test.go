package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// The broker has room for four auto-links, and takes a second to serve its second connection.
func TestAutoLink_WaitsForRoomAtItsBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, b := bubble.New(t, bubble.Options{}), &limitedBroker{sessions: 2, connections: 2, delay: time.Second}
		b.connect(r, false)
		ids := map[string]uint64{}
		create := func(names string) {
			for name := range strings.FieldsSeq(names) {
				ids[name] = r.CreateAutoLink(config.AutoLink{Address: name, Connection: "b"})
				synctest.Wait()
			}
		}
		remove := func(name string) {
			if err := r.DeleteAutoLink(ids[name]); err != nil {
				t.Fatal(err)
			}
		}
		check := func(when, want string, links ...int) {
			t.Helper()
			b.want(t, when, links...)
			var got []string
			for _, l := range r.AutoLinks() {
				got = append(got, fmt.Sprint(l.Address, ":", l.Oper))
				if l.Oper == "failed" && !strings.Contains(l.LastError, "2 sessions") {
					t.Errorf("%s: the error does not name the limit: %+v", when, l)
				}
			}
			if slices.Sort(got); strings.Join(got, " ") != want {
				t.Errorf("%s: got %v, want %s", when, got, want)
			}
		}
		create("a b c deleted")
		remove("deleted")
		time.Sleep(2 * time.Second)
		check("after dialing", "a:active b:active c:active", 2, 1)
		create("d e")
		check("at the limit", "a:active b:active c:active d:active e:failed", 2, 2)
		remove("c")
		time.Sleep(10 * time.Second)
		check("with room again", "a:active b:active d:active e:active", 2, 2)
	})
}
