package migrate

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"sluice/amqp/sasl"
	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/router/control/files"
)

// visible are folders that the systemd unit of sluice shows to the router. Files in them stay there: those who
// maintain them go on doing so.
var visible = []string{"/etc/ssl/certs", "/etc/pki/tls/certs", "/etc/pki/ca-trust/extracted", "/usr", "/etc/sluice"}

// fileAttributes name files, by section.
var fileAttributes = map[string][]string{
	"sslProfile":   {"caCertFile", "crlFile", "certFile", "privateKeyFile", "passwordFile", "password", "uidNameMappingFile"},
	"listener":     {"saslUsersFile"},
	"connector":    {"saslPassword", "saslTokenFile"},
	"proxyProfile": {"password"},
}

// takeOver plans copies of what the configuration needs, and has it name them.
func (p *Plan) takeOver() error {
	var edits []edit
	copies := map[string]string{}
	renewed := false
	for _, s := range config.Sections(p.name(), p.text.String()) {
		for _, name := range fileAttributes[s.Name] {
			set := s.Get(name)
			if set == nil || set.Value == "" {
				continue
			}
			scheme, path := "", set.Value
			if strings.HasSuffix(strings.ToLower(name), "password") {
				if path = strings.TrimPrefix(set.Value, "file:"); path == set.Value {
					continue // the password itself, or a variable
				}
				scheme = "file:"
			}
			to, err := p.copied(path, copies)
			if err != nil {
				return err
			}
			if to != "" {
				renewed = renewed || scheme == "" && name != "saslUsersFile"
				edits = append(edits, edit{set.Pos.Line, "copied from " + path, revalue(set.Value, scheme+to)})
			}
		}
		if set := s.Get("policyDir"); s.Name == "policy" && set != nil && set.Value != "" {
			to, err := p.copyFolder(set.Value)
			if err != nil {
				return err
			}
			edits = append(edits, edit{set.Pos.Line, "copied from " + set.Value, revalue(set.Value, to)})
		}
	}
	if renewed {
		p.First = append(p.First, "Make sure that whatever renews certificates and keys also copies them to "+p.dir+": sluice reads only these copies.")
	}
	users, err := p.takeUsers()
	if err != nil {
		return err
	}
	p.text = p.text.apply(append(edits, users...))
	return nil
}

// copied returns the place that a file will have; empty if it stays where it is.
func (p *Plan) copied(path string, copies map[string]string) (string, error) {
	from, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	real, err := filepath.EvalSymlinks(from)
	if err != nil {
		return "", err
	}
	seen := func(path string) bool {
		return slices.ContainsFunc(visible, func(dir string) bool { return strings.HasPrefix(path, dir+"/") })
	}
	if seen(from) && seen(real) {
		return "", nil
	}
	if to := copies[from]; to != "" {
		return to, nil
	}
	plan := p.copy
	if info, err := os.Stat(from); err == nil && info.IsDir() {
		plan = p.copyHashed
	}
	to, err := plan(from, filepath.Base(from), "copied from "+path)
	if err == nil {
		copies[from] = to
	}
	return to, err
}

// copy plans a copy under a name, or a longer one if that is taken.
func (p *Plan) copy(from, name, what string) (string, error) {
	info, err := os.Stat(from)
	if err != nil {
		return "", err
	}
	data, err := files.Read(from, maxFile)
	if err != nil {
		return "", err
	}
	taken := func(to string) bool {
		return to == filepath.Join(p.dir, ConfigName) || slices.ContainsFunc(p.Files, func(f File) bool { return f.Path == to })
	}
	to := filepath.Join(p.dir, name)
	for above := filepath.Dir(from); taken(to); above = filepath.Dir(above) {
		name = strings.Trim(filepath.Base(above), "/.") + "-" + name
		to = filepath.Join(p.dir, name)
	}
	p.Read = append(p.Read, from)
	p.Files = append(p.Files, File{to, what, data, files.Perm(from, info)})
	return to, nil
}

// hashedName matches the names that "openssl rehash" gives to certificates and CRLs.
var hashedName = regexp.MustCompile(`^[[:xdigit:]]{8}\.r?\d+$`)

// copyHashed plans a copy of a CA directory, with files in place of its links.
func (p *Plan) copyHashed(from, name, what string) (string, error) {
	entries, err := os.ReadDir(from)
	if err != nil {
		return "", err
	}
	taken := func(f File) bool { return strings.HasPrefix(f.Path+"/", filepath.Join(p.dir, name)+"/") }
	for base, n := name, 2; slices.ContainsFunc(p.Files, taken); n++ {
		name = fmt.Sprintf("%s-%d", base, n)
	}
	for _, e := range entries {
		if hashedName.MatchString(e.Name()) {
			if _, err := p.copy(filepath.Join(from, e.Name()), filepath.Join(name, e.Name()), what); err != nil {
				return "", err
			}
		}
	}
	return filepath.Join(p.dir, name), nil
}

// copyFolder plans copies of the files of vhosts.
func (p *Plan) copyFolder(dir string) (string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", err
	}
	p.policyDir = filepath.Join(p.dir, "policy")
	for _, e := range entries {
		if from := filepath.Join(dir, e.Name()); filepath.Ext(from) == ".json" {
			if _, err := p.copy(from, filepath.Join("policy", e.Name()), "copied from "+from); err != nil {
				return "", err
			}
		}
	}
	return p.policyDir, nil
}

// takeUsers plans a users file with the users of the sasldb that listeners use.
func (p *Plan) takeUsers() (edits []edit, err error) {
	to := filepath.Join(p.dir, "users")
	sections := config.Sections(p.name(), p.text.String())
	for i := range p.Config.Listeners {
		l := &p.Config.Listeners[i]
		if l.SASLUsersFile != "" || l.Cyrus == nil || l.Cyrus.Database == "" {
			continue
		}
		if edits == nil {
			entries, err := auth.LoadSASLDB(l.Cyrus.Database)
			if err != nil {
				return nil, err
			}
			data, err := auth.ImportText(entries)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", l.Cyrus.Database, err)
			}
			p.Notice = append(p.Notice, "saslpasswd2 no longer changes the router's users.\n    "+
				`Use "sluice users" on `+to+", or set saslUsersFile: "+confValue(l.Cyrus.Database)+" in the listeners.")
			p.Read = append(p.Read, l.Cyrus.Path, l.Cyrus.Database)
			p.Files = append(p.Files, File{to, "users and passwords from " + l.Cyrus.Database, data, 0o600})
		}
		at := slices.IndexFunc(sections, func(s config.Written) bool { return s.Pos == l.Pos })
		edits = append(edits, usersOf(l, &sections[at], to)...)
	}
	if edits == nil {
		return nil, nil
	}
	for _, s := range sections {
		for _, name := range []string{"saslConfigDir", "saslConfigName"} {
			if set := s.Get(name); s.Name == "router" && set != nil {
				edits = append(edits, edit{set.Pos.Line, "users are now in " + to, leaveOut})
			}
		}
	}
	return edits, nil
}

// usersOf has a listener take its users from a file. What the configuration of Cyrus SASL allowed is then up to the listener.
func usersOf(l *config.Listener, section *config.Written, to string) []edit {
	var allowed []string
	for _, name := range slices.Concat([]string{"EXTERNAL"}, sasl.ScramMechanisms, []string{sasl.MechanismPlain, sasl.MechanismAnonymous}) {
		if l.Allows(name) && (name != "EXTERNAL" || l.SSLProfile != "") {
			allowed = append(allowed, name)
		}
	}
	comment := "users are now in " + to
	file, mechanisms := "saslUsersFile: "+confValue(to), strings.Join(allowed, " ")
	set := section.Get("saslMechanisms")
	switch {
	case l.Cyrus.Mechanisms == nil || mechanisms == "":
	case set == nil:
		return []edit{{l.Pos.Line, "", add(comment, file, "saslMechanisms: "+mechanisms)}}
	case slices.ContainsFunc(l.SASLMechanisms, func(name string) bool { return !l.Allows(name) }):
		return []edit{{l.Pos.Line, "", add(comment, file)}, {set.Pos.Line, l.Cyrus.Path + " allowed only these mechanisms", revalue(set.Value, mechanisms)}}
	}
	return []edit{{l.Pos.Line, "", add(comment, file)}}
}

// Write writes the files. If one of them is there already, or cannot be written, none is left behind.
func (p *Plan) Write() (err error) {
	for _, f := range p.Files {
		if _, err := os.Lstat(f.Path); !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s exists already, so nothing was written; rename it, or use --to with another folder", f.Path)
		}
	}
	var written []string
	defer func() {
		if err != nil {
			for _, path := range slices.Backward(written) {
				os.Remove(path)
			}
		}
	}()
	if info, missing := os.Stat(p.policyDir); p.policyDir != "" && (missing != nil || !info.IsDir()) {
		if err := os.MkdirAll(p.policyDir, 0o755); err != nil {
			return err
		}
		written = append(written, p.policyDir)
	}
	for _, f := range p.Files {
		if err := os.MkdirAll(filepath.Dir(f.Path), 0o755); err != nil {
			return err
		}
		file, err := files.OpenFile(f.Path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, f.mode)
		if err != nil {
			return err
		}
		written = append(written, f.Path)
		_, err = file.Write(f.data)
		if err := errors.Join(err, file.Close()); err != nil {
			return err
		}
	}
	made := filepath.Join(p.dir, ConfigName)
	text, err := files.ReadText(made, maxConfig)
	if err != nil {
		return err
	}
	_, problems := config.LoadAs(made, text, config.Options{Migrating: p.from})
	for i := range problems {
		if pos := &problems[i].Pos; pos.File == made { // which is about to be removed
			pos.File = p.name()
			*pos = p.place(*pos)
		}
	}
	if len(problems) > 0 {
		return fmt.Errorf("the new configuration would not be valid, so nothing was written; correct the old one:\n%w", problems)
	}
	return nil
}
