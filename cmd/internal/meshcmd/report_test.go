package meshcmd

import (
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/cmd/internal/command/commandtest"
	"sluice/router/control/enroll"
	"sluice/router/listen"
)

func wantText(t *testing.T, got any, want string) {
	t.Helper()
	if diff := cmp.Diff(want, fmt.Sprint(got)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestReportOfUnevenSites(t *testing.T) {
	const vhost = "vhost: {hostname: v, groups: {g: {remoteHosts: '*', users: '%s'}}}"
	current, next := loadMesh(t, fmt.Sprintf(vhost, "a,b,c,d,e,f,g,h,i,old")), loadMesh(t, fmt.Sprintf(vhost, "a,b,c,d,e,f,g,h,i,new"))
	answers := []enroll.SiteAnswer{
		{Site: "a", Reach: enroll.Answered, DocumentStatus: enroll.DocumentStatus{Version: 7, Newest: 7}, Omitted: 2, Reattach: []string{"z", "q"}, Preview: enroll.Preview{
			Changes: []enroll.Effect{
				{Sign: "~", What: "vhost v"}, {Sign: "~", What: "group g of vhost v", Text: "applies after the reload"},
				{Sign: "+", What: "address amqp://u:secret@h/q?token=1"},
			},
			Disconnects: []enroll.Effect{{Sign: "-", What: "1 connection", Text: "closes"}},
		}},
		{Site: "b", Reach: enroll.Answered, DocumentStatus: enroll.DocumentStatus{Version: 6, Newest: 7, Failure: "one\ntwo"}, Reattach: []string{"q"}},
		{Site: "c", Reach: enroll.Failed, DocumentStatus: enroll.DocumentStatus{Failure: "busy"}},
		{Site: "d", Reach: enroll.Offline}, {Site: "e", Reach: enroll.Offline}, {Site: "f", Reach: enroll.TooOld},
	}
	r := publishReport{Version: 7, Published: true}
	if r.disconnects() {
		t.Error("an empty preview disconnects somebody")
	}
	r.addPreview(current, next, answers)
	r.addValues(current, next)
	c := commandtest.Parse(t, meshApplyCommand(), "")
	r.printPreview(c)
	wantText(t, fmt.Sprint(r.refusing(), r.disconnects()), "[b c] true")
	r.addStatus(append(answers, enroll.SiteAnswer{Site: "g", Reach: enroll.Answered, DocumentStatus: enroll.DocumentStatus{Version: 6, Newest: 6}}))
	r.printStatus(c)
	wantText(t, r.behind(), "[b c g]")
	wantText(t, c.App.Writer, `~ vhost v
~ group g of vhost v: applies afterwards
    users: old, (9 unchanged) -> new, (9 unchanged)
+ address amqp://xxxxx@h/q?xxxxx
- 1 connection (at a): closes
? 2 more lines (at a): not shown
x site b: one
x site b: two
x site c: busy
? sites d, e: offline, so not previewed
? site f: this sluice is too old for a mesh configuration, so its policy does not apply there; upgrade it

Published version 7.
site  version  state
a     7        current
b     6        refused: one; two
c     -        failed: busy
d     -        offline: catches up when it reconnects
e     -        offline: catches up when it reconnects
f     -        too-old: upgrade sluice there
g     6        behind: see its log
`)
	wantText(t, c.App.ErrWriter, "These addresses keep their old settings while they are in use: q, z. To switch them now, run: sluice manage reattach\n")
}

func TestLongListsAreShortened(t *testing.T) {
	wantText(t, sitesText(strings.Fields("a b c d e f g h")), "sites a, b, c, d, e, f, g, h")
	wantText(t, sitesText(strings.Fields("a b c d e f g h i j")), "sites a, b, c, d, e, f, g, h and 2 more")
	wantText(t, withoutCommonItems("a, b, c, d, e, f, g, h, i, x", "a,b,c,d,e,f,g,h,i"), "x, (9 unchanged)")
	wantText(t, withoutCommonItems("a,b,x", "a,b"), "a,b,x")
	var w strings.Builder
	(&publishReport{WorkQueues: strings.Fields(strings.Repeat("q ", 23))}).printWorkQueues(&w)
	wantText(t, &w, "\nWork queues:\n"+strings.Repeat("  q\n", 20)+"  and 3 more, which -o json lists\n")
}

func TestConfirm(t *testing.T) {
	for input, want := range map[string]bool{"y\n": true, " YES \r\n": true, "\n": false, "": false, "no\ny\n": false} {
		c := commandtest.Parse(t, meshApplyCommand(), "")
		if got := confirm(c, strings.NewReader(input), "Apply?"); got != want {
			t.Errorf("%q: got %v", input, got)
		}
		wantText(t, c.App.ErrWriter, "Apply? [y/N] ")
	}
}

func TestExplainJoin(t *testing.T) {
	refused := fmt.Errorf("%w: refused; check the connector", enroll.ErrConnect)
	web := enroll.Address{Scheme: "wss", Host: "a.example", Port: "443"}
	for _, c := range []struct {
		err  error
		o    enroll.JoinOptions
		want string
	}{
		{refused, enroll.JoinOptions{}, "refused; check that the router there runs, or use --via or --proxy"},
		{refused, enroll.JoinOptions{Via: web}, "refused; check the URL, and that the reverse proxy passes WebSocket upgrades to a running router"},
		{refused, enroll.JoinOptions{Via: web, Proxy: new(listen.HTTPProxy)},
			"refused; check --proxy and its credentials, that it allows CONNECT to port 443, and that the router there runs"},
		{fmt.Errorf("%w: %w", enroll.ErrConnect, x509.UnknownAuthorityError{}), enroll.JoinOptions{Via: web},
			"x509: certificate signed by unknown authority; use --https-ca with the CA of the HTTPS server"},
	} {
		wantText(t, commandtest.ExitOf(explainJoin(c.err, c.o)), fmt.Sprintf("%d: cannot connect: %s", command.ExitConnection, c.want))
	}
	wantText(t, explainJoin(errors.New("expired; ask again"), enroll.JoinOptions{}), "expired; ask again")
}

func TestProxyCredentials(t *testing.T) {
	got := must(proxyFlag(commandtest.Parse(t, meshJoinCommand(), "--proxy http://ann:p%40ss@proxy.example:3128")))
	wantText(t, []string{got.Address, got.Username, got.Password}, "[proxy.example:3128 ann p@ss]")
}

// The option --json belongs to package command.
func TestSwitchesShowNoDefault(t *testing.T) {
	for _, sub := range Mesh().Subcommands {
		for _, f := range sub.Flags {
			if b, ok := f.(*cli.BoolFlag); ok && b.Name != "json" && strings.Contains(f.String(), "(default:") {
				t.Errorf("mesh %s: %s", sub.Name, f)
			}
		}
	}
}

// newParis returns the directory of a first site, whose sluice.conf is not valid.
func newParis(t *testing.T) enroll.Dir {
	dir := enroll.Dir(filepath.Join(t.TempDir(), "paris"))
	check(dir.Init("paris", enroll.Address{Host: "paris.example", Port: "1"}, time.Hour, []byte("{")))
	return dir
}

func TestExportCA(t *testing.T) {
	dir, out := newParis(t), t.TempDir()
	ca := string(must(os.ReadFile(dir.Path(enroll.CAFile))))
	for _, path := range []string{"", "-"} {
		c := commandtest.Parse(t, meshCACommand(), "")
		check(meshCA(c, dir, path))
		wantText(t, c.App.Writer, ca)
	}
	c := commandtest.Parse(t, meshCACommand(), "")
	for _, name := range []string{"ca.pem", "ca.pem", "store.P12"} {
		check(meshCA(c, dir, filepath.Join(out, name)))
		if data := must(os.ReadFile(filepath.Join(out, name))); len(data) == 0 || !enroll.IsExportedCA(data) || (string(data) == ca) != (name == "ca.pem") {
			t.Errorf("%s has %q", name, data)
		}
	}
	key := dir.Path(enroll.KeyFile)
	wantText(t, meshCA(c, dir, key), key+" exists, and has something other than a mesh's CA; remove it, or choose another name")
}

// The published policy counts even if the site's own configuration cannot be loaded.
func TestPolicyObjectionToEdgeSites(t *testing.T) {
	dir := newParis(t)
	const group = "groups: {g: {users: shop, remoteHosts: '*', sources: '*', targets: '*', allowDynamicSource: yes, allowAnonymousSender: yes}}"
	m := loadMesh(t, "policy: {enableVhostPolicy: yes}\nvhost: [{hostname: shared, "+group+"}, {hostname: acme, tenant: yes, "+group+"}]")
	must(dir.Publish(enroll.Draft{Content: m.Encode()}))
	shop := enroll.Invitation{Name: "shop", Role: enroll.Edge}
	wantText(t, policyObjection(dir, shop, "shared"), "")
	wantText(t, policyObjection(dir, shop, "acme"),
		`the policy would confine the site shop and all its clients to the tenant "acme"; give it a group in a vhost that is no tenant`)
	wantText(t, policyObjection(dir, enroll.Invitation{Name: "rome", Role: enroll.Interior}, "acme"), "")
}
