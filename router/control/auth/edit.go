package auth

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"sluice/amqp/sasl"
	"sluice/router/control/auth/sasldb"
	"sluice/router/control/files"
)

// A UsersFile is a users file that is being changed. Comments and other lines stay as they
// are.
type UsersFile struct {
	lines []string
	eol   string
	at    map[string]int // lines, by name
	salts bool           // there is a secret for salts
}

// EditUsers calls change with a users file, and replaces the file with what comes of it: at
// once, so that nobody reads half of it, and with its mode and owner. Others who edit it
// wait. If the file is missing, it is made if create is set, for this user alone to read.
func EditUsers(path string, create bool, change func(*UsersFile) error) error {
	if real, err := filepath.EvalSymlinks(path); err == nil {
		path = real
	}
	unlock, err := files.Lock(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer unlock()
	data, err := files.Read(path, maxUsersFile)
	if err != nil && !(create && errors.Is(err, fs.ErrNotExist)) {
		return err
	}
	if sasldb.Is(data) {
		return fmt.Errorf("%s is a sasldb, not a users file; change it with saslpasswd2, or convert it with \"sluice users import\"", path)
	}
	text, err := files.Decode(path, data)
	if err != nil {
		return err
	}
	if _, err := parseUsers(path, text); err != nil {
		return err
	}
	f := newUsersFile(text)
	if bytes.Contains(data, []byte("\r\n")) {
		f.eol = "\r\n"
	}
	if err := change(f); err != nil {
		return err
	}
	if now := f.text(); !bytes.Equal(now, data) {
		return files.Replace(path, now, 0o600)
	}
	return nil
}

func newUsersFile(text string) *UsersFile {
	f := &UsersFile{eol: "\n", at: map[string]int{}}
	if text == "" {
		return f
	}
	f.lines = strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	for i, line := range f.lines {
		if name, _, is := splitLine(line); is {
			f.at[name] = i
		}
	}
	_, f.salts = f.at[""]
	delete(f.at, "")
	return f
}

func (f *UsersFile) text() []byte {
	var b bytes.Buffer
	for _, line := range f.lines {
		b.WriteString(line + f.eol)
	}
	return b.Bytes()
}

// Has tells whether there is a user with a name.
func (f *UsersFile) Has(name string) bool { _, has := f.at[name]; return has }

// Set gives a user a password, in place of the one that there may be.
func (f *UsersFile) Set(name, password string) error {
	if err := checkName(name); err != nil {
		return err
	}
	if password == "" {
		return errors.New("the password is empty")
	}
	keys, err := newKeys(password, keyMechanisms)
	if err == nil {
		f.set(name, keys)
	}
	return err
}

func (f *UsersFile) addSalts() {
	if !f.salts {
		f.lines = append(f.lines, ":"+saltsPrefix+rand.Text())
		f.salts = true
	}
}

func (f *UsersFile) set(name, proof string) {
	f.addSalts()
	line := name + ":" + proof
	if i, has := f.at[name]; has {
		f.lines[i] = line
		return
	}
	f.at[name] = len(f.lines)
	f.lines = append(f.lines, line)
}

// Remove takes a user out, and reports whether there was one.
func (f *UsersFile) Remove(name string) bool {
	i, has := f.at[name]
	if !has {
		return false
	}
	f.lines = slices.Delete(f.lines, i, i+1)
	delete(f.at, name)
	if len(f.lines) == 0 { // a router would take an empty file for a truncated one
		f.addSalts()
	}
	for other, at := range f.at {
		if at > i {
			f.at[other] = at - 1
		}
	}
	return true
}

// Import adds the users of a sasldb with their passwords, in place of those that have their
// names. They can use SCRAM-SHA-1, too, as before.
func (f *UsersFile) Import(entries []sasldb.Entry) error {
	proofs, errs := deriveAll(len(entries), func(i int) (string, error) {
		if err := checkName(entries[i].Name()); err != nil {
			return "", err
		}
		return newKeys(entries[i].Password, importMechanisms)
	})
	hostname, _ := os.Hostname()
	for i := range entries {
		if errs[i] != nil {
			return errs[i]
		}
		for _, name := range entries[i].Names(hostname) {
			f.set(name, proofs[i])
		}
	}
	return nil
}

// ImportText returns a file that has only the users of a sasldb.
func ImportText(entries []sasldb.Entry) ([]byte, error) {
	f := newUsersFile("")
	err := f.Import(entries)
	return f.text(), err
}

// LoadSASLDB reads a sasldb.
func LoadSASLDB(path string) ([]sasldb.Entry, error) {
	data, err := files.Read(path, maxUsersFile)
	if err != nil {
		return nil, err
	}
	entries, err := sasldb.Read(data)
	if err != nil {
		return nil, fmt.Errorf("%s %w", files.Whole(path), err)
	}
	return entries, nil
}

// checkName refuses names that a line of a users file cannot begin with.
func checkName(name string) error {
	switch {
	case name == "":
		return errors.New("the user name is empty")
	case strings.Contains(name, ":"), strings.HasPrefix(name, "#"), !utf8.ValidString(name), strings.ContainsFunc(name, unicode.IsControl):
		return fmt.Errorf("user name %q must not begin with #, and must not contain colons or control characters", name)
	case name != strings.TrimFunc(name, files.IsSpace):
		return fmt.Errorf("user name %q must not begin or end with a space", name)
	case hasProof(name):
		return errors.New("a user name must not contain a password or SCRAM key")
	}
	return nil
}

// A UserInfo says how a user can log in.
type UserInfo struct {
	Name       string
	Mechanisms []string
}

// List returns the users in alphabetical order.
func (u *Users) List() (list []UserInfo) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for name, is := range u.users {
		info := UserInfo{Name: name}
		for _, mechanism := range sasl.ScramMechanisms {
			if _, has := is.keys[mechanism]; has || is.plain {
				info.Mechanisms = append(info.Mechanisms, mechanism)
			}
		}
		info.Mechanisms = append(info.Mechanisms, sasl.MechanismPlain)
		list = append(list, info)
	}
	slices.SortFunc(list, func(a, b UserInfo) int { return strings.Compare(a.Name, b.Name) })
	return list
}
