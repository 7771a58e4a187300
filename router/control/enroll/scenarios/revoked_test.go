package scenarios

import (
	"testing"
	"time"

	"sluice/router/control/enroll"
	"sluice/router/control/measure"
)

func TestRevokedSiteIsNotLost(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris", false)
		m.add("shop", enroll.Edge, "paris", false)
		time.Sleep(2 * time.Second)
		m.ok(m.dir("paris").Revoke("rome"))
		m.ok(m.dir("paris").Revoke("shop"))
		time.Sleep(10 * time.Second)
		for name, r := range m.routers {
			problems := r.Inside().Problems()
			if name != "paris" {
				m.says(problems, "site "+name+" has been revoked")
			}
			for _, p := range problems {
				if p.Kind == measure.LostRouter {
					m.Errorf("at %s: %s", name, p.Text)
				}
			}
		}
	})
}
