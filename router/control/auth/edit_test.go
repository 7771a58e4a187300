package auth

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
)

func edit(t *testing.T, path string, change func(*UsersFile) error) {
	t.Helper()
	if err := EditUsers(path, true, change); err != nil {
		t.Fatal(err)
	}
}

// What somebody else has written stays as it is, and so do the mode of the file and the link
// that leads to it.
func TestEditKeepsTheRest(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs Unix for symbolic links")
	}
	for _, eol := range []string{"\n", "\r\n"} {
		real := write(t, "", strings.Join([]string{"# ours", "", "a:{plain}x", "b:" + hash(t, "y"), "# the end", ""}, eol))
		os.Chmod(real, 0o640)
		link := real + ".link"
		os.Symlink(filepath.Base(real), link)
		edit(t, link, func(f *UsersFile) error {
			if !f.Has("a") || !f.Remove("a") || f.Remove("a") {
				t.Error("a was there once")
			}
			return f.Set("b", "new")
		})
		text, _ := os.ReadFile(real)
		lines := strings.Split(string(text), eol)
		if len(lines) != 6 || lines[0]+lines[1]+lines[3] != "# ours# the end" || !strings.HasPrefix(lines[2], "b:SCRAM-SHA-256$15000:") || !strings.HasPrefix(lines[4], ":{salts}") {
			t.Errorf("%q", lines)
		}
		info, _ := os.Lstat(real)
		if target, err := os.Readlink(link); info.Mode() != 0o640 || err != nil || target != filepath.Base(real) {
			t.Error(info.Mode(), target, err)
		}
		if _, ok := verify(t, load(t, real), "b", "new"); !ok {
			t.Error("the new password does not work")
		}
	}
}

func TestEditRefuses(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users")
	for _, name := range []string{"", "a:b", "#a", "a\nb", "a\xff"} {
		if err := EditUsers(path, true, func(f *UsersFile) error { return f.Set(name, "x") }); err == nil {
			t.Errorf("%q was taken as a name", name)
		}
	}
	if err := EditUsers(path, true, func(f *UsersFile) error { return f.Set("a", "") }); err == nil {
		t.Error("an empty password was taken")
	}
	if err := EditUsers(path, false, func(f *UsersFile) error { return nil }); err == nil {
		t.Error("a missing file was changed")
	}
	if _, err := os.Stat(path); err == nil {
		t.Error("the file was made")
	}
	write(t, path, "a:x\n")
	if err := EditUsers(path, true, func(f *UsersFile) error { return f.Set("b", "x") }); err == nil {
		t.Error("a bad file was changed")
	}
}

// Several that edit the file at the same time all have their way.
func TestEditAtTheSameTime(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users")
	var wg sync.WaitGroup
	for i := range 10 {
		wg.Go(func() { edit(t, path, func(f *UsersFile) error { return f.Set(fmt.Sprint("u", i), "x") }) })
	}
	wg.Wait()
	if n := load(t, path).Len(); n != 10 {
		t.Errorf("%d users of 10", n)
	}
	if list, _ := os.ReadDir(filepath.Dir(path)); len(list) != 1 {
		t.Errorf("files are left: %v", list)
	}
	if info, _ := os.Stat(path); info.Mode() != 0o600 {
		t.Error("others may read the file: ", info.Mode())
	}
}

// Nobody needs a new password, or another mechanism.
func TestImport(t *testing.T) {
	entries, err := LoadSASLDB("sasldb/testdata/small.sasldb")
	if err != nil {
		t.Fatal(err)
	}
	path := write(t, "", "test@domain.com:{plain}old\n")
	edit(t, path, func(f *UsersFile) error { return f.Import(entries) })
	u := load(t, path)
	for _, mechanism := range []string{"SCRAM-SHA-1", "SCRAM-SHA-256", "SCRAM-SHA-512"} {
		if _, user := login(t, NewQueue(), u, mechanism, "test@domain.com", "secret"); user == "" {
			t.Error("no login with " + mechanism)
		}
	}
	if _, ok := verify(t, u, "alice@example.org", "geh eim"); !ok || u.Len() != 2 {
		t.Error("no login with PLAIN")
	}
}

// Whatever a good file holds, adding a user and removing another leaves the rest.
func FuzzEdit(f *testing.F) {
	f.Add("# x\n\na:{plain}b\r\n:{salts}c\nd:SCRAM-SHA-1$4096:eA==$x:y", "e")
	f.Add("a:$2y$05$abcdefghijklmnopqrstuuuuuuuuuuuuuuuuuuuuuuuuuuuuuuuuuuu", "a")
	f.Fuzz(func(t *testing.T, text, name string) {
		was, err := parseUsers("", text)
		if err != nil || checkName(name) != nil {
			return
		}
		file := newUsersFile(text)
		file.set(name, "{plain}new")
		now, err := parseUsers("", string(file.text()))
		if err != nil || now.users[name] == nil || now.users[name].secret != "new" {
			t.Fatalf("%q with %q: %q, %v", text, name, file.text(), err)
		}
		if !file.Remove(name) {
			t.Fatal("the user was not there")
		}
		if now, err = parseUsers("", string(file.text())); err != nil || now.users[name] != nil {
			t.Fatalf("%q without %q: %q, %v", text, name, file.text(), err)
		}
		for other, user := range was.users {
			if other != name && (now.users[other] == nil || now.users[other].proof != user.proof) {
				t.Fatalf("%q without %q: %q has changed", text, name, other)
			}
		}
	})
}
