package sites

import (
	"slices"
	"testing"
	"time"

	"sluice/router/control/enroll"
	"sluice/tests/harness/slow"
)

func TestUnreachableSite(t *testing.T) {
	slow.UnderRace(t)
	for _, role := range []string{enroll.Interior, enroll.Edge} {
		withMesh(t, func(m *mesh) {
			want := func(why string, after time.Duration, want ...string) {
				t.Helper()
				time.Sleep(after)
				var got []string
				for _, p := range m.routers["paris"].Inside().Problems() {
					got = append(got, string(p.Kind)+" "+p.Name)
				}
				if !slices.Equal(got, want) {
					t.Errorf("%s site, %s: the problems are %q, want %q", role, why, got, want)
				}
			}
			m.start("paris")
			m.add("rome", role, "paris")
			want("connected", time.Minute)
			m.stop("rome")
			want("after a clean shutdown", time.Minute)
			want("when it stays away", 10*time.Minute, "unreachable-site rome")
			m.stop("paris")
			m.start("paris")
			want("just after a restart", 10*time.Second)
			if got := m.routers["paris"].Inside().UnreachableRouters(); !slices.Equal(got, []string{"rome"}) {
				t.Errorf("%s site, just after a restart: the unreachable routers are %q", role, got)
			}
			want("after a restart", 20*time.Second, "unreachable-site rome")
			m.start("rome")
			want("when it is back", 10*time.Second)
			m.stop("rome")
			m.stop("paris")
		})
	}
}
