package meshcmd

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"sluice/router/control/config"
	"sluice/router/control/enroll"
)

func loadMesh(t *testing.T, text string) *config.Mesh {
	t.Helper()
	path := filepath.Join(t.TempDir(), "mesh.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	m, _, problems := config.LoadMesh(path, []string{"a"})
	if m == nil {
		t.Fatalf("%s: %v", text, problems)
	}
	return m
}

func TestPreviewWarnings(t *testing.T) {
	route := loadMesh(t, "linkRoute: {prefix: q, direction: in, connection: broker}")
	ready := enroll.SiteAnswer{Site: "a", Reach: enroll.Answered}
	hasBroker, refusing := ready, ready
	hasBroker.Connections, refusing.Failure = []string{"broker"}, "conflict"
	for i, c := range []struct {
		mesh   *config.Mesh
		answer enroll.SiteAnswer
		want   []string
	}{
		{route, ready, []string{"? connection broker"}},
		{route, hasBroker, nil},
		{route, refusing, nil},
	} {
		var r publishReport
		r.addPreview(c.mesh, c.mesh, []enroll.SiteAnswer{c.answer})
		var got []string
		for _, change := range r.Changes {
			got = append(got, change.Sign+" "+change.What)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("row %d: got %q, want %q", i, got, c.want)
		}
	}
}

func TestPreviewListsEachSiteOnce(t *testing.T) {
	m := loadMesh(t, "address: {prefix: q}")
	answers := []enroll.SiteAnswer{{Site: "a", Reach: enroll.Answered}, {Site: "b", Reach: enroll.Answered}}
	answers[0].Warnings, answers[1].Warnings = []string{"w", "w"}, []string{"w"}
	var r publishReport
	r.addPreview(m, m, answers)
	if len(r.Changes) != 1 || !slices.Equal(r.Changes[0].Sites, []string{"a", "b"}) {
		t.Errorf("got %+v", r.Changes)
	}
}
