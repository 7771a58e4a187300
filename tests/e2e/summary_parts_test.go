package e2e

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"sluice/router/control/config"
	rawclient "sluice/tests/raw"
)

// Selectors that do not fit into one key are announced in parts. The sender's router follows each change of them.
func TestFilter_SummaryChangesItsForm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _ := newSelectorNet(t, "AB", config.Limits{})
		s := n.session(n.last)
		subscribe := func(id string, padding int) *rawclient.Receiver {
			o := withSelector(fmt.Sprintf("id = '%s' OR name = '%s'", id, strings.Repeat(id, padding)))
			o.Name, o.Credit = id, 100
			return s.MustReceiver("all", o)
		}
		receivers := map[string]*rawclient.Receiver{"a": subscribe("a", 2000)}
		n.Soon()
		out, sent := n.sender("all"), 0
		check := func(when, want string, unsummarized bool) {
			t.Helper()
			n.Soon()
			forwarded := ""
			for _, id := range []string{"a", "b", "c", "d"} {
				before := copiesSent(n.first)
				sent++
				n.check(out.Send(withID(sent, 10, id), true))
				if synctest.Wait(); copiesSent(n.first) > before {
					forwarded += id
				}
			}
			if got := n.last.Inside().Network.Unsummarized("M0all"); forwarded != want || got != unsummarized {
				t.Errorf("%s: A forwards %q, want %q; unsummarized: %t", when, forwarded, want, got)
			}
		}
		check("one key", "a", false)
		receivers["b"], receivers["c"] = subscribe("b", 2000), subscribe("c", 2000)
		check("three parts", "abc", false)
		n.check(receivers["a"].Detach())
		check("two parts", "bc", false)
		plain := s.MustReceiver("all", rawclient.ReceiverOptions{Name: "plain", Credit: 100})
		check("with a receiver that wants everything", "abcd", false)
		n.check(plain.Detach())
		check("two parts again", "bc", false)
		long := subscribe("d", 4000)
		check("with a selector that fits into no part", "abcd", true)
		n.check(long.Detach())
		n.check(receivers["b"].Detach())
		check("one key again", "c", false)
	})
}
