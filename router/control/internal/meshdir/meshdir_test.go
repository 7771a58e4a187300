package meshdir_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"sluice/router/control/enroll"
	"sluice/router/control/files"
	"sluice/router/control/internal/meshdir"
	"sluice/router/control/web"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// sites makes a working directory with the running site "own/mesh", the site "other/mesh" of another
// process, and the ordinary directory "www".
func sites(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, dir := range []enroll.Dir{"own/mesh", "other/mesh"} {
		must(t, dir.Init("paris", enroll.Address{Host: "paris", Port: "1"}, time.Hour, []byte("#")))
	}
	_, err := enroll.NewMember("own/mesh", enroll.MemberOptions{})
	must(t, err, os.Mkdir("own/mesh/sub", 0o700), os.Mkdir("www", 0o700), os.WriteFile("www/mesh.json", []byte("{}"), 0o600))
}

func TestAdmit(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs Unix for symbolic links")
	}
	sites(t)
	must(t, os.Link("own/mesh/ca.key", "www/hard"), os.Mkdir("own/mesh2", 0o700))
	for link, target := range map[string]string{
		"dir": "own/mesh", "sub": "own/mesh/sub", "key": "dir/ca.key", "www/dangling": "../own/mesh/new", "chain": "www/dangling",
		"parent": "own", "loop": "loop", "fine": "www",
	} {
		must(t, os.Symlink(target, link))
	}
	wd, err := os.Getwd()
	must(t, err)
	for _, path := range []string{
		"own/mesh", "own/mesh/", "./own//mesh/ca.key", wd + "/own/mesh/new", "own/mesh/missing/new", "own/mesh/sub/new", " own/mesh/ca.key\n",
		"dir", "dir/new", "key", "sub/../new", "sub/../../../www/../own/mesh", "missing/../own/mesh/ca.key", "www/dangling", "chain", "www/hard", "loop",
		"own", "parent", ".", "..", "/", "other/mesh", "other/mesh/ca.key",
	} {
		if meshdir.Admit(path) == nil {
			t.Errorf("%q is admitted", path)
		}
	}
	for _, path := range []string{"www", "fine", "www/mesh.json", "www/new", "new", "own/new", "own/mesh2", "missing/new", os.DevNull} {
		if err := meshdir.Admit(path); err != nil {
			t.Errorf("%q: %v", path, err)
		}
	}
}

func TestLinksChangedAfterAdmission(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs Unix for symbolic links")
	}
	sites(t)
	for _, path := range []string{"root", "file", "log", "www", "other"} {
		must(t, meshdir.Admit(path))
	}
	must(t, os.Symlink("own", "root"), os.Symlink("own/mesh/ca.key", "file"), os.Symlink("own/mesh/new", "log"),
		os.Link("own/mesh/ca.key", "www/hard"), os.WriteFile("own/page", nil, 0o600))

	for _, path := range []string{"file", "www/hard"} {
		if _, err := files.Read(path, files.MaxPEM); err == nil || !strings.Contains(files.Reason(err), "mesh directory") {
			t.Errorf("reading %s: %v", path, err)
		}
	}
	for _, path := range []string{"file", "log"} {
		if _, err := files.Append(path); err == nil {
			t.Errorf("%s is open as a log", path)
		}
	}
	if enroll.Dir("own/mesh").Has("new") {
		t.Error("a log has been created in the mesh directory")
	}
	for _, c := range []struct {
		root, path string
		status     int
	}{
		{"root", "/mesh/ca.key", http.StatusNotFound}, {"www", "/hard", http.StatusNotFound}, {"other", "/mesh/ca.key", http.StatusNotFound},
		{"root", "/page", http.StatusOK}, {"www", "/mesh.json", http.StatusOK},
	} {
		w := httptest.NewRecorder()
		web.Handler(web.Options{Root: c.root}).ServeHTTP(w, httptest.NewRequest(http.MethodGet, c.path, nil))
		if w.Code != c.status {
			t.Errorf("%+v: status %d", c, w.Code)
		}
	}

	// The configuration file may name anything.
	_, err := files.Read("own/mesh/ca.key", files.MaxPEM)
	must(t, err)
	log, err := files.Append("own/mesh/router.log")
	must(t, err)
	must(t, log.Close())
}
