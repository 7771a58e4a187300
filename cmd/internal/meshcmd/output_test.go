package meshcmd

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sluice/cmd/internal/command"
	"sluice/cmd/internal/command/commandtest"
	"sluice/router/control/enroll"
	"sluice/tests/harness/home"
)

func TestListNotesAnExpiredCertificate(t *testing.T) {
	past, future := time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	for _, c := range []struct {
		site enroll.Site
		want string
	}{
		{enroll.Site{State: "joined", Expires: past}, "certificate expired"},
		{enroll.Site{State: "joined", Expires: future}, "-"},
		{enroll.Site{State: "joined"}, "-"},
		{enroll.Site{State: "invited", Expires: past}, "-"},
	} {
		if got := listingNotes(enroll.Listing{Site: c.site}); got != c.want {
			t.Errorf("%+v: got %q, want %q", c.site, got, c.want)
		}
	}
}

func TestValueChangeText(t *testing.T) {
	for _, c := range []struct{ sign, old, now, want string }{
		{"+", "", "2", "a: 2"},
		{"+", "1", "2", "a: 1 -> 2"},
		{"~", "", "2", "a: (not set) -> 2"},
		{"-", "1", "", "a: 1"},
		{"-", "1", "2", "a: 1 -> 2"},
		{"~", "1", "", "a: 1 -> (not set)"},
	} {
		if got := (valueChange{"a", c.old, c.now}).text(c.sign); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestPreviewNamesSites(t *testing.T) {
	for _, c := range []struct {
		sign, sites string
		disconnects bool
		want        string
	}{
		{"-", "a b", false, "- user u"},
		{"-", "a", false, "- user u (at a)"},
		{"-", "", false, "- user u"},
		{"-", "a b", true, "- user u (at a, b)"},
		{"?", "a b", false, "? user u (at a, b)"},
	} {
		ctx := commandtest.Parse(t, meshApplyCommand(), "")
		change := meshChange{PlanLine: command.PlanLine{Sign: c.sign, What: "user u"}, Sites: strings.Fields(c.sites), Disconnects: c.disconnects}
		r := publishReport{Changed: true, Changes: []meshChange{change}, previewed: 2}
		r.printPreview(ctx)
		if got := strings.TrimSpace(fmt.Sprint(ctx.App.Writer)); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestPreviewWithoutEffects(t *testing.T) {
	for changed, want := range map[bool]string{true: "~ text of the configuration: no router behaves differently", false: "nothing would change"} {
		ctx := commandtest.Parse(t, meshApplyCommand(), "")
		r := publishReport{Changed: changed}
		r.printPreview(ctx)
		if got := strings.TrimSpace(fmt.Sprint(ctx.App.Writer)); got != want {
			t.Errorf("changed %v: got %q, want %q", changed, got, want)
		}
	}
}

// A context follows the mesh only if it has this client's certificate, and a host that the mesh no longer has.
func TestContextFollowsTheMesh(t *testing.T) {
	dir := enroll.Dir(t.TempDir())
	own := dir.Path(enroll.ClientCertFile)
	for _, c := range []struct {
		gone, host, cert string
		wantURL          string
		wantNote         bool
	}{
		{"old:5671", "new:5671", own, "amqps://new:5671", true},
		{"", "new:5671", own, "amqps://old:5671", false},
		{"old:5671", "", own, "amqps://old:5671", false},
		{"old:5671", "new:5671", "other.pem", "amqps://old:5671", true},
		{"other:5671", "new:5671", own, "amqps://old:5671", true},
	} {
		home.New(t)
		ctx := commandtest.Parse(t, meshRenewCommand(), "")
		err := command.EditContexts(ctx, func(s *command.Contexts) error {
			s.Contexts["app"] = map[string]string{"url": "amqps://old:5671", "cert": c.cert}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		var status enroll.ClientStatus
		status.Name, status.Host, status.GoneHosts = "app", c.host, strings.Fields(c.gone)
		followMesh(ctx, status, dir)
		all, err := command.ReadContexts()
		if err != nil {
			t.Fatal(err)
		}
		url, notes := all.Contexts["app"]["url"], fmt.Sprint(ctx.App.ErrWriter)
		if url != c.wantURL || strings.HasPrefix(notes, "The mesh no longer takes clients at ") != c.wantNote {
			t.Errorf("%+v: got %s and the notes %q", c, url, notes)
		}
	}
}
