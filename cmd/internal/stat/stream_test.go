package stat

import (
	"strings"
	"testing"
)

// Links between routers have a row for each thing that their streams wait for.
func TestStreamColumn(t *testing.T) {
	a := sluice()
	stream := func(id, cause string) map[string]any {
		l := stages(link9, 2048, 0, 2<<20, 0, "receivers", nil, uint32(12))
		return like(l, "identity", id, "linkType", "inter-router", "owningAddr", nil, waitsForAddress, "M0big", "streamWaitsFor", cause)
	}
	a.Tables["router.link"] = rows(stream("31", "slow-receiver"), stream("32", "earlier-message"), stream("33", "earlier-message"))
	for view, want := range map[*View]int{links: 2, Stuck: 1} {
		got := shownBy(t, Options{View: view}, a)
		if strings.Count(got, "slow-receiver") != 1 || strings.Count(got, "earlier-message") != want {
			t.Errorf("want one row for the slow receiver and %d behind it in\n%s", want, got)
		}
	}
}

func TestReasonColumn(t *testing.T) {
	a := sluice()
	l := stages(link9, 2048, 0, 2<<20, 0, "address", nil, uint32(12))
	a.Tables["router.link"] = rows(like(l, "waitReason", "downstream-full"))
	a.Tables["router.address"] = rows(map[string]any{"identity": "M0q", "key": "M0q", "waitReason": "attach-paused"})
	for view, want := range map[*View]string{links: "downstream-full", Stuck: "downstream-full", addresses: "attach-paused"} {
		if got := shownBy(t, Options{View: view}, a); !strings.HasSuffix(strings.TrimSpace(got), want) {
			t.Errorf("want %s in the last column of\n%s", want, got)
		}
	}
}
