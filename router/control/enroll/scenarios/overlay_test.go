package scenarios

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/router/control/enroll"
	"sluice/router/control/enroll/internal/overlay"
)

func TestJoinAndRenewalAgainstTheDiallingDirection(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.ok(m.join(m.invite("rome", enroll.Interior, "paris"), false))
		m.stop("paris")
		m.start("rome", "connector: [", "# [")
		m.start("paris", "listener:", "connector: [{host: rome, port: 1, role: inter-router, sslProfile: m}]\nlistener:")
		m.ports.Delete(at("paris").String()) // nobody can dial the CA's site
		m.add("shop", enroll.Edge, "rome", false)
		time.Sleep(lifetime)
		for _, name := range []string{"rome", "shop"} {
			if c, err := m.dir(name).Certificate(); err != nil || time.Until(c.NotAfter) < lifetime/2 {
				m.Errorf("%s has not renewed: %v", name, err)
			}
		}
	})
}

// probe makes a request that every site answers with ErrTooOld, since none knows its kind.
func (m *mesh) probe(site, to string) string {
	replies, err := m.dir(site).Ask(m.Context(), overlay.Request{Kind: "probe", To: to})
	if err != nil {
		return err.Error()
	}
	var list []string
	for _, r := range replies {
		list = append(list, fmt.Sprint(r.Site, " ", errors.Is(r.Err, overlay.ErrTooOld)))
	}
	return strings.Join(list, ", ")
}

func TestCommandAsksThroughItsRouter(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris", false)
		m.add("shop", enroll.Edge, "rome", false)
		m.ok(m.join(m.invite("oslo", enroll.Interior, "paris"), false))
		m.says(m.probe("paris", overlay.ToAll), "paris true, rome true, shop true, oslo false")
		m.says(m.probe("shop", overlay.ToCA), "paris true")
		m.says(m.probe("oslo", overlay.ToCA), "is not running")

		m.ok(os.Remove(m.dir("rome").Path("router.lock")))
		m.says(m.probe("rome", overlay.ToCA), "paris true")
		m.stop("rome")
		m.says(m.probe("rome", overlay.ToCA), "is not running")
		left, _ := filepath.Glob(string(m.dir("*")) + "/*.re[qp]*")
		m.says(len(left), "0")
	})
}

func TestRouterClearsAwayRequestFiles(t *testing.T) {
	withMesh(t, func(m *mesh) {
		id, dir := strings.Repeat("A", 26), m.dir("paris")
		write := func(name, text string) {
			staged := dir.Path("staged") // the router polls at this very moment, and must not see half a file
			m.ok(os.WriteFile(staged, []byte(text), 0o600))
			m.ok(os.Chtimes(staged, time.Now(), time.Now()))
			m.ok(os.Rename(staged, dir.Path(name)))
			time.Sleep(time.Second)
		}
		write(id+".request", `{"kind": "probe", "to": "$all", "created": "1999-01-01T00:00:00Z"}`)
		if dir.Has(id+".request") || dir.Has(id+".reply") {
			m.Error("a request from a backup is served, or stays")
		}
		write(id+".request", "{")
		write("."+id+".request.123", "half")
		write("mine.reply", "")
		m.ok(os.Chtimes(dir.Path(id+".reply"), time.Now(), time.Now()))
		time.Sleep(90 * time.Second)
		if dir.Has(id+".reply") || dir.Has("."+id+".request.123") || !dir.Has("mine.reply") {
			m.Error("the files of a killed command stay, or another is removed")
		}
	})
}
