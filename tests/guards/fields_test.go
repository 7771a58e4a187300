package guards

import (
	"flag"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/router"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/logging"
	"sluice/router/control/oauth/oauthtest"
	"sluice/tests/harness/bubble"
)

var (
	editsSeed     = flag.Uint64("fields.seed", 1, "chooses the edits of TestChangedFields")
	editsPerSetup = flag.Int("fields.n", 24, "how many edits of each setup TestChangedFields tries, or a quarter with -short; 0 or SLUICE_FULL=1 for all")
)

// selective matches the edits after which the setup's traffic may rightly stop, as it would with the same value in a file.
var selective = regexp.MustCompile(strings.Join([]string{
	// The traffic's listener, connector or route is removed.
	`^(|Listeners|Connectors|LinkRoutes|AutoLinks|Exchanges|Bindings)=(zero|0_)`,
	// A limit or a permission excludes it.
	`^Vhosts`, `^Policy\.`, `\.PeerIDs`, `\.(MaxSessions|MaxLinks|MaxMessageSize|MemoryLimit)=1(00)?$`, `=unavailable$`,
	// It has other credentials, or expects another protocol.
	`^Listeners.*\.(SASL.*|OAuthProvider|HTTP|WebSockets|MultiTenant)=`, `\.(AuthenticatePeer|RequireEncrypted)=true`,
	`\.(CACertFile|TokenFile|SASLTokenFile|WebSocket|WebSocketPath|TunnelHostname)=`,
	`\.(Issuer|JWKSURL|UserClaim)=[^z]`, `\.Audiences(\.0=|=1_)`, `\.(Role|Mode)=(normal|route-container|inter-router|edge|interior)$`,
	// It goes to another place.
	`\.Host=`, `^Listeners.*\.Port=`, `\.(Port|Address|NextHop)=[^z]`, `Phase=`, `^(Connectors|Exchanges)\.0\.Name=`,
	`\.(Key|Connection|AddExternalPrefix|ExternalAddress|In)=`, `^AutoLinks.*\.Fallback=`,
}, "|"))

// A program may change any field of a configuration. The router then either returns an error, or runs without a panic,
// enforces each guard that the configuration names, and still carries messages.
func TestChangedFields(t *testing.T) {
	credentials := newCredentials(t)
	t.Chdir(t.TempDir()) // the loader checks the directory of a log file
	random := rand.New(rand.NewPCG(*editsSeed, 0))
	n := *editsPerSetup
	if os.Getenv("SLUICE_FULL") != "" {
		n = 0
	} else if testing.Short() {
		n = (n + 3) / 4
	}
	for _, s := range setups {
		var edits []edit
		synctest.Test(t, func(t *testing.T) {
			edited := regexp.MustCompile(s.edited)
			edits = slices.DeleteFunc(editsOf(newTrial(t, credentials, s).load(s.text, "")), func(e edit) bool { return !edited.MatchString(e.path) })
		})
		if n > 0 {
			random.Shuffle(len(edits), func(i, j int) { edits[i], edits[j] = edits[j], edits[i] })
			edits = edits[:min(n, len(edits))]
		}
		for _, e := range append([]edit{{value: "unchanged"}}, edits...) {
			byReload := random.IntN(3) == 0 && e.path != "" && !strings.HasPrefix(e.path, "Router")
			t.Run(s.name+"/"+e.String(), func(t *testing.T) {
				t.Chdir(t.TempDir()) // for log files
				synctest.Test(t, func(t *testing.T) { newTrial(t, credentials, s).run(e, byReload) })
			})
		}
	}
}

// A trial runs a setup with one edit.
type trial struct {
	*testing.T
	*credentials
	setup
	network bubble.Network
	issuer  *oauthtest.Issuer
	site    string         // the directory of a mesh site, if the setup has one
	config  *config.Config // with the edit
	router  *router.Router
	running map[string]*router.Router // the peers
	sockets []net.Conn                // of the clients
}

// newTrial starts the setup's peers and an identity provider.
func newTrial(t *testing.T, c *credentials, s setup) *trial {
	tr := &trial{T: t, credentials: c, setup: s, network: bubble.NewNetwork(), issuer: oauthtest.New("http://idp"), running: map[string]*router.Router{}}
	socket, err := tr.network.Sockets("idp").Listen("tcp", "idp:80")
	must(t, err)
	idp := &http.Server{Handler: tr.issuer}
	go func() { _ = idp.Serve(socket) }()
	t.Cleanup(func() {
		_ = idp.Close()
		time.Sleep(time.Hour) // lets the timeouts of abandoned handshakes pass
	})
	if strings.Contains(s.text, "SITE") {
		tr.site = filepath.Join(t.TempDir(), "site")
		must(t, enroll.Dir(tr.site).InitWith("R", enroll.Address{Host: "localhost", Port: "3"}, 24*time.Hour, []string{"localhost"}, []byte("#\n")))
	}
	for _, name := range slices.Sorted(maps.Keys(s.peers)) {
		tr.running[name], err = tr.start(tr.load(s.peers[name], name))
		must(t, err)
	}
	return tr
}

func (t *trial) load(text, id string) *config.Config {
	t.Helper()
	text = strings.NewReplacer("DIR", t.dir, "SITE", t.site).Replace(text)
	c, problems := config.LoadText("router.yaml", text, config.Options{ID: id})
	must(t.T, problems.Err())
	return c
}

func (t *trial) start(c *config.Config) (*router.Router, error) {
	o := router.Options{Config: c, Sockets: t.network.Sockets(c.Router.ID)}
	if c.Logs == nil {
		o.Logs = logging.Discard()
	}
	r, err := router.Start(o)
	if err == nil {
		t.Cleanup(func() { must(t.T, r.Close()) })
	}
	return r, err
}

func (t *trial) run(e edit, byReload bool) {
	c := t.load(t.text, "")
	if e.apply != nil {
		e.apply(c)
	}
	t.config = c
	var err error
	if byReload {
		t.router, err = t.start(t.load(t.text, ""))
		must(t.T, err)
		_, err = t.router.Reload(c)
	} else {
		t.router, err = t.start(c)
	}
	if err != nil {
		if e.apply == nil {
			t.Fatal(err)
		}
		t.Log("refused:", err)
		return
	}
	defer func() {
		for _, socket := range t.sockets {
			_ = socket.Close()
		}
	}()
	time.Sleep(10 * time.Second) // until the connectors have connected
	for _, r := range t.routes {
		if err := t.carries(r); err != nil && !selective.MatchString(e.String()) {
			t.Errorf("the router runs, but carries no message from %s to %s: %v", r.from, r.to, err)
		}
	}
	for _, g := range slices.Concat(listenerGuards, t.guards) {
		if g.named(c) && g.breached(t) {
			t.Errorf("the guard %q is named, but not enforced", g.name)
		}
	}
	t.router.Inside().Snapshot()
}

// client returns a legitimate client of a peer, or of the router under test. One of its messages has several frames.
func (t *trial) client(peer, address string) client {
	c := client{at: t.running[peer], from: "10.0.0.1", id: "app", address: address, subject: "key", sizes: []int{1, 1, 1, maxBodySize, 1}}
	if peer != "" {
		return c
	}
	l := clientListener(t.config)
	c.at = t.router
	c.tls = l.SSLProfile != ""
	c.webSocket = l.HTTP
	if t.login != nil {
		t.login(t, &c)
	}
	return c
}

func (t *trial) carries(r route) error {
	return t.carry(t.client(r.senderAt, r.from), t.client(r.receiverAt, r.to))
}

// token returns a login with a token of the identity provider.
func (t *trial) token(claims map[string]any) goamqp.SASLType {
	return goamqp.SASLTypePlain("alice", t.issuer.Token("alice", claims))
}
