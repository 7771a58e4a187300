package sites

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/router"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/logging"
	"sluice/router/control/measure"
)

const day = 24 * time.Hour

// withStoppedSite has one site with a yearly certificate. Time passes at no cost until it starts.
func withStoppedSite(t *testing.T, f func(*mesh)) {
	synctest.Test(t, func(t *testing.T) {
		m := &mesh{T: t, root: t.TempDir(), routers: map[string]*router.Router{}}
		m.ok(m.dir("paris").Init("paris", at("paris"), 360*day, m.conf(enroll.Site{Name: "paris", Role: enroll.Interior}, "")))
		m.logs = map[string]*logging.Logs{}
		for _, site := range []string{"paris", "rome"} {
			m.logs[site] = logging.New(logging.Options{Stderr: io.Discard, Stdout: io.Discard})
		}
		f(m)
	})
}

func isCertificate(p measure.Problem) bool { return p.Kind == measure.CertificateEnds }

// announces wants a pattern in the only problem about certificates, and once in the log.
func (m *mesh) announces(site, text string) {
	m.Helper()
	state := m.routers[site].Inside()
	pattern := regexp.MustCompile(text)
	list := slices.DeleteFunc(state.Problems(), func(p measure.Problem) bool { return !isCertificate(p) })
	if len(list) != 1 || !pattern.MatchString(list[0].Text) {
		m.Errorf("want %q in the problems %+v", text, list)
	}
	if log := fmt.Sprint(state.Logs.Recent(1000)); len(pattern.FindAllString(log, -1)) != 1 {
		m.Errorf("want %q once in the log %s", text, log)
	}
}

func TestFailedRenewalIsExplained(t *testing.T) {
	withStoppedSite(t, func(m *mesh) {
		healthy := func() {
			m.Helper()
			if list := m.routers["rome"].Inside().Problems(); slices.ContainsFunc(list, isCertificate) {
				m.Errorf("the problems are %+v", list)
			}
		}
		m.start("paris")
		m.ok(m.join(m.invite("rome", enroll.Interior, "paris")))
		m.stop("paris")
		time.Sleep(121*day - time.Minute) // renewal is due after 120 days
		m.start("rome")
		key := m.dir("rome").Path(enroll.KeyFile)
		m.ok(os.Rename(key, key+".away"))
		time.Sleep(30 * time.Second)
		healthy()
		time.Sleep(time.Minute)
		m.announces("rome", "The last renewal failed: [^{]*"+enroll.KeyFile)
		m.ok(os.Rename(key+".away", key))
		m.start("paris")
		time.Sleep(5 * time.Minute)
		healthy()
	})
}

func TestExpiryOfTheCAIsAnnounced(t *testing.T) {
	withStoppedSite(t, func(m *mesh) {
		time.Sleep(30*365*day - 10*day)
		if c, problems := m.load("paris", config.Options{}); c == nil || !strings.Contains(c.Warnings.Error(), "sluice mesh rotate") {
			m.Errorf("check does not warn: %v", problems)
		}
		m.start("paris")
		time.Sleep(time.Minute)
		m.announces("paris", `the mesh's CA \(CN=`)
	})
}
