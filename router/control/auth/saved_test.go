package auth

import (
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
)

// encodings turn ASCII text into what editors save.
var encodings = map[string]func(string) string{
	"BOM":    func(s string) string { return "\ufeff" + s },
	"CRLF":   strings.NewReplacer("\n", "\r\n").Replace,
	"CR":     strings.NewReplacer("\n", "\r").Replace,
	"NBSP":   strings.NewReplacer(" ", "\u00a0").Replace,
	"UTF-16": func(s string) string { return "\xff\xfe" + strings.Join(strings.Split(s, ""), "\x00") + "\x00" },
}

func userNames(u *Users) string {
	var names []string
	for _, info := range u.List() {
		names = append(names, info.Name)
	}
	return strings.Join(names, ",")
}

func TestFilesAsSaved(t *testing.T) {
	for name, encode := range encodings {
		t.Run(name, func(t *testing.T) {
			path := write(t, "", encode("ada:{plain}a\n  # eve:{plain}e\n bob : {plain}b\n"))
			u, err := LoadUsers(path)
			if err != nil || userNames(u) != "ada,bob" || u.users["bob"].secret != "b" {
				t.Fatalf("users are misread: %v", err)
			}
			if err := EditUsers(path, false, func(f *UsersFile) error { f.Remove("ada"); return nil }); err != nil {
				t.Fatal(err)
			}
			if _, err := u.Reload(); err != nil || userNames(u) != "bob" {
				t.Errorf("after the edit: %s, %v", userNames(u), err)
			}
			file := "file:" + write(t, "", encode("secret\n\n"))
			if got, _, err := ResolvePassword(file, PasswordForms{}); got != "secret" || PasswordFileWarning(file) != "" {
				t.Errorf("password: %q, %v", got.Reveal(), err)
			}
			if got, err := ReadToken(write(t, "", encode("a.b.c \n"))); got != "a.b.c" {
				t.Errorf("token: %q, %v", got.Reveal(), err)
			}
			c, err := LoadCyrus(write(t, "", encode("mech_list: PLAIN EXTERNAL\n sasldb_path: /db\n")))
			if err != nil || c.Database != "/db" || !slices.Equal(c.Mechanisms, []string{"PLAIN", "EXTERNAL"}) || c.Warnings != nil {
				t.Errorf("Cyrus: %+v, %v", c, err)
			}
		})
	}
}

func TestDoubtsAreReportedWithoutSecrets(t *testing.T) {
	users := func(text string) string {
		c, err := parseUsers("f", text)
		if err != nil {
			return err.Error()
		}
		return strings.Join(c.warnings, "\n")
	}
	password := func(text string) string { return PasswordFileWarning("file:" + write(t, "", text)) }
	cyrus := func(text string) string { return strings.Join(parseCyrus("f", text).Warnings, "\n") }
	for _, test := range [][2]string{
		{users("j\xfcrgen:{plain}hunter2"), "Latin-1"},
		{users("ada {plain}hunter2:x"), "colon"},
		{users("ada:SCRAM-hunter2"), "line 1"},
		{users("ada:{plain}hunter2 "), "white space"},
		{password("hunter2\nhunter2"), "first line"},
		{password(strings.Repeat("hunter2", 30)), "199 bytes"},
		{password("hunter2\u00a0x"), "no-break"},
		{password("hunter2\xfc"), "Latin-1"},
		{cyrus("sql_passwd hunter2"), "name: value"},
		{cyrus("mech_list: PLAIN # not ANONYMOUS"), "comments"},
		{cyrus("mechlist: PLAIN"), "unknown"},
		{cyrus("mech_list: PLAIN\nmech_list: ANONYMOUS"), "line 2"},
	} {
		if got, want := test[0], test[1]; !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("got %q, want %q and no secret", got, want)
		}
	}
}

func TestWatchFollowsUsersAndSASLDB(t *testing.T) {
	db, err := os.ReadFile("sasldb/testdata/small.lmdb")
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		path := write(t, "", "ada:{plain}a\n")
		u, err := LoadUsers(path)
		if err != nil {
			t.Fatal(err)
		}
		go u.Watch(t.Context(), zerolog.Nop())
		for _, step := range [][2]string{{"bob:{plain}b\n", "bob"}, {"broken", "bob"}, {string(db), "alice@example.org,test@domain.com"}} {
			if err := os.WriteFile(path, []byte(step[0]), 0o600); err != nil {
				t.Fatal(err)
			}
			if time.Sleep(2 * time.Second); userNames(u) != step[1] {
				t.Errorf("got %s, want %s", userNames(u), step[1])
			}
		}
	})
}

func FuzzUsersFile(f *testing.F) {
	for _, encode := range encodings {
		f.Add([]byte(encode("a:{plain}b\n # c\n:{salts}d\n")))
	}
	f.Add([]byte("e:SCRAM-SHA-1$4096:eA==$x:y"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if c, err := parseFile("/f", data); err != nil && c.users != nil || c.users[""] != nil {
			t.Errorf("%d users, %v", len(c.users), err)
		}
	})
}

// Every line is a comment, an option or a warning.
func FuzzCyrus(f *testing.F) {
	f.Add("mech_list: PLAIN, x\n# c\nsasldb_path: /db\nlog_level")
	f.Fuzz(func(t *testing.T, text string) {
		before, after := parseCyrus("f", text), parseCyrus("f", text+"\nmech_list: LAST")
		if len(after.Warnings) == len(before.Warnings) && !slices.Equal(after.Mechanisms, []string{"LAST"}) {
			t.Errorf("the last line is ignored silently: %+v", after)
		}
	})
}

func FuzzSecretFiles(f *testing.F) {
	for _, encode := range encodings {
		f.Add([]byte(encode("secret\n")))
	}
	path := f.TempDir() + "/secret"
	f.Fuzz(func(t *testing.T, data []byte) {
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		for _, read := range []func(string) (Secret, error){passwordFile, ReadToken} {
			if s, err := read(path); (s == "") != (err != nil) || strings.ContainsAny(s.Reveal(), "\r\n\x00") {
				t.Errorf("%q, %v", s.Reveal(), err)
			}
		}
	})
}
