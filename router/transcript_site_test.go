package router

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"sluice/router/control/config"
	"sluice/router/control/enroll"
)

// meshDocument returns an unsigned version of a mesh's configuration.
func (s *scene) meshDocument(version int64, text string) *enroll.Document {
	s.t.Helper()
	s.writeFile("mesh.yaml", text)
	m, _, problems := config.LoadMesh(filepath.Join(s.dir, "mesh.yaml"), []string{"paris"})
	if m == nil {
		s.t.Fatal(problems)
	}
	d := new(enroll.Document)
	d.Version, d.Content = version, m.Encode()
	return d
}

func TestTranscriptMeshDocuments(t *testing.T) {
	const first = `address: [{prefix: news, distribution: topic}]
linkRoute:
  - {prefix: a, direction: in, connection: inbound}
  - {prefix: b, direction: in, connection: broker}
  - {prefix: c, direction: in, connection: inbound}
  - {prefix: d, direction: in, connection: clients}
  - {prefix: e, direction: in, connection: elsewhere}`
	const second = `address: [{prefix: news, distribution: balanced}, {prefix: q, distribution: multicast}]`
	const locked = `policy: {enableVhostPolicy: true}
vhost: [{hostname: other, groups: {g: {users: ada, remoteHosts: "*"}}}]`
	playScene(t, func(s *scene) {
		dir := enroll.Dir(s.dir + "/mesh")
		noError(s.t, dir.Init("paris", enroll.Address{Host: "paris", Port: "1"}, 1000*time.Hour, []byte("#\n")))
		s.run(`
router: {id: paris, mode: interior}
sslProfile: [{name: mesh, uidFormat: n, meshDir: "DIR/mesh"}]
listener: [{name: clients, host: 127.0.0.1, port: 5672}, {name: inbound, host: 127.0.0.1, port: 5673, role: route-container}]
connector: [{name: broker, host: 127.0.0.1, port: 9, role: route-container}]`)
		site := s.server.Configurable
		preview := func(title string, d *enroll.Document) {
			p, err := site.PreviewDocument(dir, d)
			noError(s.t, err)
			s.note("# preview of %s: brokers %v", title, p.Connections)
			for _, e := range p.Changes {
				s.note("change %v", e)
			}
			for _, e := range p.Disconnects {
				s.note("disconnect %v", e)
			}
			for _, w := range p.Warnings {
				s.note("warning %s", w)
			}
		}
		apply := func(title string, d *enroll.Document) {
			s.skip()
			noError(s.t, site.ApplyDocument(dir, d))
			s.noteLines(title, "log ROUTER ")
			s.note("version %d, stale %v", s.store.File().Mesh.Version, site.StaleAddresses())
		}
		preview("the first version", s.meshDocument(5, first))
		apply("the first version", s.meshDocument(5, first))
		apply("an older version", s.meshDocument(4, second))
		apply("the same version", s.meshDocument(5, second))

		p := s.client("c", "5672")
		p.receiveFrom("q", 0)
		p.receiveFrom("news/*", 0)
		preview("new distributions", s.meshDocument(6, second))
		preview("a policy without the client", s.meshDocument(6, first+"\n"+locked))
		apply("new distributions", s.meshDocument(6, second))

		_, err := site.PreviewDocument(dir+"2", s.meshDocument(7, first))
		s.note("another mesh: preview fails=%v; %v", err != nil, site.ApplyDocument(dir+"2", s.meshDocument(1, first)))
		p.Drop()
		s.shutDown()
		s.note("canceled after the shutdown: %v", errors.Is(site.ApplyDocument(dir, s.meshDocument(7, first)), context.Canceled))
	})
}
