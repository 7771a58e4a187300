package sites

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/router/control/enroll"
	"sluice/router/control/logging"
)

// loggingMesh has the interior sites paris and rome, the trusted edge site depot, and the confined edge site shop. At port 4 of
// each, ann and bob can log in.
func loggingMesh(m *mesh) {
	m.clientListeners() // writes the users file
	m.add("rome", enroll.Interior, "paris")
	m.add("depot", enroll.Edge, "paris")
	m.add("shop", enroll.Edge, "paris")
	m.logs = make(map[string]*logging.Logs)
	sites := []string{"paris", "rome", "depot", "shop"}
	for _, name := range sites {
		m.stop(name)
	}
	for _, name := range sites {
		listener := fmt.Sprintf("listener: [{host: %s, port: 4, requireSsl: false, saslMechanisms: PLAIN, saslUsersFile: %s/users}]\n---\n", name, m.root)
		m.logs[name] = logging.New(logging.Options{Stderr: io.Discard, Stdout: io.Discard})
		m.start(name, "router: {", listener+"router: {")
	}
	m.inForce(m.publishYAML(`policy: {enableVhostPolicy: true}
vhost:
  - hostname: $default
    groups:
      shops: {users: shop, remoteHosts: "*", targets: "_topo/*", allowDynamicSource: true, allowAnonymousSender: true}
      all: {users: "ann, bob, depot", remoteHosts: "*", sources: "*", targets: "*", allowDynamicSource: true, allowAnonymousSender: true,
        allowManagementChanges: true, allowUserIdProxy: true}
`), sites...)
	time.Sleep(10 * time.Second)
}

var (
	changeLine = regexp.MustCompile(`a management request has made a change[^\]]*`)
	originKey  = regexp.MustCompile(`\b(user|via)=\w+|\bpeer=`)
)

// lastChange returns the keys of the latest change in a site's log that say who has made it.
func (m *mesh) lastChange(site string) string {
	log := m.manager(site+":4", "", password("bob")).expect(200, "$management", "GET-LOG", "org.amqp.management", map[string]any{})
	lines := changeLine.FindAllString(fmt.Sprint(log), -1)
	if lines == nil {
		return "no line"
	}
	return strings.Join(originKey.FindAllString(lines[len(lines)-1], -1), " ")
}

func TestChangeIsLoggedWithItsUser(t *testing.T) {
	withMesh(t, func(m *mesh) {
		loggingMesh(m)
		for i, c := range []struct{ from, user, to, site, want string }{
			{"paris", "ann", "$management", "paris", "user=ann peer="},
			{"paris", "ann", "_topo/0/rome/$management", "rome", "user=ann peer= via=paris"},
			{"depot", "bob", "_topo/0/rome/$management", "rome", "user=bob peer= via=depot"},
			{"rome", "ann", "_edge/depot/$management", "depot", "user=ann peer= via=rome"},
			{"paris", "bob", "_edge/shop/$management", "shop", "user=bob peer= via=paris"},
		} {
			m.manager(c.from+":4", "", password(c.user)).expect(201, c.to, "CREATE", "router.config.address", map[string]any{"prefix": fmt.Sprint(i)})
			time.Sleep(time.Millisecond)
			if got := m.lastChange(c.site); got != c.want {
				t.Errorf("%+v: got %q", c, got)
			}
		}
	})
}

// Bob names ann in the user-id of his request, and gives her address as its reply-to.
func TestLoggedUserCannotBeForged(t *testing.T) {
	withMesh(t, func(m *mesh) {
		loggingMesh(m)
		ann := m.manager("paris:4", "", password("ann"))
		for i, c := range []struct{ from, to, replyTo, site, want string }{
			{"paris", "$management", ann.replies.Address(), "paris", "user=bob peer="},
			{"paris", "_topo/0/rome/$management", ann.replies.Address(), "rome", "user=bob peer= via=paris"},
			{"rome", "_topo/0/paris/$management", ann.replies.Address(), "paris", ""},
			{"rome", "_edge/depot/$management", ann.replies.Address(), "depot", ""},
			{"paris", "_topo/0/rome/$management", "_topo/0/absent/temp.1", "rome", ""},
		} {
			sender, err := m.manager(c.from+":4", "", password("bob")).session.NewSender(m.Context(), c.to, nil)
			m.ok(err)
			m.ok(sender.Send(m.Context(), &goamqp.Message{
				Properties:            &goamqp.MessageProperties{ReplyTo: &c.replyTo, UserID: []byte("ann")},
				ApplicationProperties: map[string]any{"operation": "CREATE", "type": "router.config.address"},
				Value:                 map[string]any{"prefix": fmt.Sprint(i)},
			}, nil))
			time.Sleep(7 * time.Second)
			if got := m.lastChange(c.site); got != c.want {
				t.Errorf("%+v: got %q", c, got)
			}
		}
	})
}
