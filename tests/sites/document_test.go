package sites

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/router"
	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/measure"
)

const (
	documentJSON = "document.json"
	onlyAnn      = "policy: {enableVhostPolicy: true}\nvhost: [{hostname: $default, groups: {all: {users: 'ann, shop', remoteHosts: '*', sources: '*', targets: '*', allowDynamicSource: true, allowAnonymousSender: true}}}]\n"
)

// draft reads a mesh configuration at paris.
func (m *mesh) draft(yaml string) enroll.Draft {
	m.Helper()
	sites, stored, err := m.dir("paris").Publishable()
	m.ok(err)
	m.ok(os.WriteFile(m.root+"/mesh.yaml", []byte(yaml), 0o600))
	c, users, problems := config.LoadMesh(m.root+"/mesh.yaml", sites)
	if c == nil {
		m.Fatal(problems)
	}
	d := enroll.Draft{Content: c.Encode(), Users: c.UserNames()}
	if newest := stored.Newest(); newest != nil {
		d.Base, d.Verifiers = newest.Version, newest.Verifiers
	}
	var list []auth.NewUser
	for _, u := range users {
		list = append(list, auth.NewUser{Name: u.Name, Password: u.Password})
	}
	d.Verifiers, err = auth.BuildUsers(d.Verifiers, list, nil)
	m.ok(err)
	return d
}

// publishYAML publishes without a preview, and gives the sites the five seconds that they may take.
func (m *mesh) publishYAML(yaml string) int64 {
	m.Helper()
	version, err := m.dir("paris").Publish(m.draft(yaml))
	m.ok(err)
	time.Sleep(5 * time.Second)
	return version
}

func (m *mesh) inForce(version int64, sites ...string) {
	m.Helper()
	for _, name := range sites {
		if got := m.routers[name].Inside().Snapshot().MeshConfigVersion; got != version {
			m.Fatalf("%s has version %d in force; want %d", name, got, version)
		}
	}
}

func (m *mesh) outdatedSites(at string) (texts []string) {
	for _, p := range m.routers[at].Inside().Problems() {
		if p.Kind == measure.OutdatedConfiguration || p.Kind == measure.AddressDrift {
			texts = append(texts, p.Text)
		}
	}
	return texts
}

func (m *mesh) storedDocuments(site string) []byte {
	data, err := os.ReadFile(m.dir(site).Path(documentJSON))
	m.ok(err)
	return data
}

// localSections is an edit that adds to a site's own file.
func localSections(yaml string) []string { return []string{"sslProfile: [", yaml + "\nsslProfile: ["} }

func TestDocumentSpreads(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris")
		m.add("oslo", enroll.Interior, "rome")
		m.add("shop", enroll.Edge, "oslo")
		yaml := "address: [{prefix: news, distribution: multicast}]\nexchange: [{name: x, address: x, site: shop}]\nuser: [{name: ann, password: secret}]"
		version, err := m.dir("paris").Publish(m.draft(yaml))
		m.ok(err)
		for range 50 {
			time.Sleep(100 * time.Millisecond)
			for name := range m.routers {
				if texts := m.outdatedSites(name); texts != nil {
					t.Fatalf("%s reports %q while a version spreads", name, texts)
				}
			}
		}
		m.inForce(version, "paris", "rome", "oslo", "shop")
		for name := range m.routers {
			if has := strings.Contains(string(m.storedDocuments(name)), "verifiers"); has != (name != "shop") {
				t.Errorf("%s has verifiers: %v", name, has)
			}
		}

		m.stop("oslo")
		version = m.publishYAML("address: [{prefix: news}]")
		answers, err := m.dir("paris").Await(m.Context(), version)
		m.ok(err)
		var got []string
		for _, a := range answers {
			got = append(got, fmt.Sprint(a.Site, " ", a.Reach, " ", a.Version == version))
		}
		if want := []string{"paris answered true", "rome answered true", "oslo offline false", "shop offline false"}; !slices.Equal(got, want) {
			t.Errorf("got %q; want %q", got, want)
		}
		m.stop("paris")
		m.start("oslo")
		time.Sleep(time.Minute)
		m.inForce(version, "oslo", "shop")
	})
}

func TestDocumentPreview(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.add("shop", enroll.Edge, "paris")
		m.stop("shop")
		m.start("shop", localSections("listener: [{host: shop, allowInsecure: true, port: 2}]\naddress: [{prefix: own}]")...)
		client := m.manager("shop:2", "", goamqp.ConnOptions{})
		_, err := client.session.NewReceiver(m.Context(), "news/a", nil)
		m.ok(err)
		for yaml, wants := range map[string][]string{
			"address: [{prefix: own, waypoint: true}]":           {"site.yaml:3:", "in mesh configuration mesh.yaml:1"},
			"address: [{prefix: news, distribution: multicast}]": {"+ address news/#", "! links of news/a"},
			onlyAnn: {"+ vhost $default", "- user anonymous the router closes its connection"},
		} {
			answers, err := m.dir("paris").Preview(m.Context(), m.draft(yaml))
			m.ok(err)
			for _, want := range wants {
				if got := fmt.Sprint(answers[1].Failure, answers[1].Preview); !strings.Contains(got, want) {
					t.Errorf("%s: got %s; want %q", yaml, got, want)
				}
			}
		}
		m.inForce(0, "paris", "shop")
		m.publishYAML(onlyAnn)
		select {
		case <-client.conn.Done():
		default:
			t.Error("the client is still connected")
		}
	})
}

func TestDocumentIsInForceBeforeListeners(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.publishYAML(onlyAnn)
		m.ok(m.join(m.invite("shop", enroll.Edge, "paris"))) // its router has never run
		m.stop("paris")
		start := func(edits ...string) error {
			c, problems := m.load("shop", config.Options{}, edits...)
			if c == nil {
				return problems
			}
			r, err := router.New(router.Options{Config: c, Sockets: m})
			if err == nil && !r.Policies().Policy().Enabled {
				t.Error("the router has no policy")
			}
			m.ok(r.Close())
			return err
		}
		m.ok(start())
		if err := start(localSections("policy: {maxConnections: 1}")...); !strings.Contains(fmt.Sprint(err), "in mesh configuration mesh.yaml:1") {
			t.Errorf("with a conflict: %v", err)
		}
		whole := m.storedDocuments("shop")
		for _, damaged := range []string{"", "{}", string(whole[:len(whole)/2]), strings.Replace(string(whole), `"payload": "ey`, `"payload": "ex`, 1)} {
			m.ok(os.WriteFile(m.dir("shop").Path(documentJSON), []byte(damaged), 0o600))
			if err := start(); !strings.Contains(fmt.Sprint(err), "document.json is damaged") {
				t.Errorf("with %.20q: %v", damaged, err)
			}
		}
	})
}

func TestDeletedDocumentStopsTheStart(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris")
		m.publishYAML(onlyAnn)
		m.ok(m.join(m.invite("shop", enroll.Edge, "paris")))
		m.ok(os.Remove(m.dir("rome").Path(documentJSON)))
		time.Sleep(5 * time.Second)
		m.stop("rome") // which has repaired it
		m.stop("paris")
		for _, site := range []string{"paris", "rome", "shop"} {
			m.ok(os.Remove(m.dir(site).Path(documentJSON)))
			if _, problems := m.load(site, config.Options{}); !strings.Contains(problems.Error(), "document.json is missing") {
				t.Errorf("%s: %v", site, problems)
			}
			m.ok(os.Remove(m.dir(site).Path("document.required")))
			if c, problems := m.load(site, config.Options{}); c == nil {
				t.Errorf("%s, after the remedy: %v", site, problems)
			}
		}
	})
}

func TestRefusedDocument(t *testing.T) {
	withMesh(t, func(m *mesh) {
		conflicting := localSections("address: [{prefix: own}]")
		m.add("rome", enroll.Interior, "paris")
		m.add("shop", enroll.Edge, "rome")
		first := m.publishYAML(onlyAnn)
		m.stop("rome")
		second := m.publishYAML(onlyAnn + "address: [{prefix: own, priority: 1}]")
		for range 2 { // it learns of the version, and then starts with it on its disk
			m.start("rome", conflicting...)
			time.Sleep(time.Minute)
			m.inForce(first, "rome")
			m.inForce(second, "paris", "shop")
			for _, at := range []string{"rome", "paris"} {
				if got := fmt.Sprint(m.outdatedSites(at)); !strings.Contains(got, fmt.Sprint("site rome runs without version ", second)) || !strings.Contains(got, "site.yaml:2:") {
					t.Errorf("%s reports %s", at, got)
				}
			}
			m.stop("rome")
		}
		m.start("rome", conflicting...)
		reload := func(edits ...string) error {
			c, _ := m.load("rome", config.Options{Elsewhere: true}, edits...)
			_, err := m.routers["rome"].Reload(c)
			return err
		}
		if err := reload(localSections("policy: {maxConnections: 1}")...); err == nil || !m.routers["rome"].Policies().Policy().Enabled {
			t.Errorf("a reload has replaced the mesh's policy: %v", err)
		}
		m.ok(reload())
		time.Sleep(time.Second)
		m.inForce(second, "rome")
		time.Sleep(time.Minute)
		if texts := slices.Concat(m.outdatedSites("rome"), m.outdatedSites("paris")); len(texts) > 0 {
			t.Errorf("still reported: %q", texts)
		}
	})
}

func TestRestoredSiteTakesDocumentsBack(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris")
		m.publishYAML("user: [{name: ann, password: first}]")
		backup := m.storedDocuments("paris")
		restore := func() {
			m.stop("paris")
			m.ok(os.WriteFile(m.dir("paris").Path(documentJSON), backup, 0o600))
		}
		second := m.publishYAML("user: [{name: ann, password: second}]")
		restore()
		m.start("paris")
		time.Sleep(time.Minute)
		m.inForce(second, "paris")
		want := m.storedDocuments("rome")
		m.ok(os.WriteFile(m.dir("paris").Path(documentJSON), []byte("damaged while the router runs"), 0o600))
		time.Sleep(5 * time.Second)
		if got := m.storedDocuments("paris"); !slices.Equal(got, want) {
			t.Errorf("paris has\n%s\nand rome\n%s", got, want)
		}

		restore()
		third := m.publishYAML("address: [{prefix: a}]") // before it has heard of the second
		m.start("paris")
		time.Sleep(time.Minute)
		if m.inForce(third, "paris", "rome"); third <= second {
			t.Errorf("version %d follows %d", third, second)
		}
	})
}

func TestRevokedSiteExchangesNoDocuments(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris")
		first := m.publishYAML("address: [{prefix: a}]")
		m.ok(m.dir("paris").Revoke("rome"))
		time.Sleep(5 * time.Second)
		second := m.publishYAML("address: [{prefix: b}]")
		time.Sleep(time.Minute)
		m.inForce(first, "rome")

		m.stop("paris")
		kept := m.storedDocuments("paris")
		third := m.publishYAML("address: [{prefix: c}]")
		m.ok(os.WriteFile(m.dir("rome").Path(documentJSON), m.storedDocuments("paris"), 0o600))
		m.ok(os.WriteFile(m.dir("paris").Path(documentJSON), kept, 0o600))
		m.start("paris")
		time.Sleep(time.Minute)
		m.inForce(third, "rome")
		m.inForce(second, "paris")
	})
}

func TestVerifiersFollowTheMark(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris")
		m.add("shop", enroll.Edge, "rome")
		m.publishYAML("user: [{name: ann, password: first}]")
		version := m.publishYAML("user: [{name: ann, password: second}]")
		for _, marked := range []bool{false, true, false, true} {
			m.ok(m.dir("paris").Update("shop", enroll.Update{Users: &marked}))
			time.Sleep(5 * time.Second)
			m.inForce(version, "shop")
			if has := strings.Contains(string(m.storedDocuments("shop")), "verifiers"); has != marked || m.outdatedSites("shop") != nil {
				t.Errorf("marked %v: has verifiers %v, problems %q", marked, has, m.outdatedSites("shop"))
			}
		}
	})
}

func TestDocumentOutlivesRotationAndMove(t *testing.T) {
	withMesh(t, func(m *mesh) {
		m.add("rome", enroll.Interior, "paris")
		m.add("shop", enroll.Edge, "rome")
		first := m.publishYAML("user: [{name: ann, password: first}]")
		_, err := m.dir("paris").StartRotation(m.Context())
		m.ok(err)
		time.Sleep(time.Minute)
		m.stop("shop")
		second := m.publishYAML("user: [{name: ann, password: second}]") // signed with the old key
		_, err = m.dir("paris").FinishRotation(m.Context(), false)
		m.ok(err)
		time.Sleep(time.Minute)
		m.start("shop")
		m.add("oslo", enroll.Interior, "paris")
		time.Sleep(time.Minute)
		m.inForce(second, "paris", "rome", "oslo", "shop")

		_, err = m.dir("paris").Move(m.Context(), "rome")
		m.ok(err)
		_, stored, err := m.dir("rome").Publishable()
		m.ok(err)
		previous := stored.Find(first)
		third, err := m.dir("rome").Publish(enroll.Draft{Base: second, Content: previous.Content, Users: previous.Users, Verifiers: previous.Verifiers})
		m.ok(err)
		time.Sleep(5 * time.Second)
		m.inForce(third, "paris", "rome", "oslo", "shop")
	})
}
