package auth

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/rs/zerolog"
	"golang.org/x/crypto/bcrypt"

	"sluice/amqp/sasl"
	"sluice/router/control/auth/sasldb"
	"sluice/router/control/files"
	"sluice/router/control/internal/filewatch"
)

// Users is the content of a users file: who may log in with a password. It is safe
// for concurrent use.
//
// The file has a line for each user:
//
//	# comment
//	alice@example.com:SCRAM-SHA-256$… SCRAM-SHA-512$…   keys, as in RFC 5803
//	bob:$2y$05$…              bcrypt, as htpasswd -B writes it; for PLAIN alone
//	test:{plain}secret        the password itself; for tests only
//	:{salts}…                 a secret; see below
//
// The identity that a user proves is the name. Keys and hash may stand in one line, with a
// blank between them. Then the keys count.
//
// A name that nobody has gets a salt, too, when it asks for SCRAM. It is made of the secret,
// so that it stays the same when the router starts again, as those of the users do.
//
// A sasldb of Cyrus SASL will do as well. It has the passwords themselves.
type Users struct {
	path string
	key  [32]byte // of the remembered passwords; not stored anywhere

	reloading sync.Mutex // keeps an older read from replacing a newer one

	mu sync.Mutex // guards the fields below, and those of each user
	content
	derived Memory[[32]byte, sasl.ScramKeys] // of passwords, by mechanism and name, also of names that nobody has
	wrong   Memory[[32]byte, struct{}]       // passwords, with the names that they were given for

	version  int // of users; counts their changes
	removals removals
}

// content is what a file says.
type content struct {
	users  map[string]*user
	salts  []byte         // the secret that salts are made of
	plain  bool           // some users have the password itself
	count  map[string]int // of users that can use a SCRAM mechanism
	common map[string]int // iterations that most users have with a mechanism
	effort                // of a wrong password

	warnings []string
}

// effort is what it takes to compare a password with any user's.
type effort struct {
	hash       []byte         // of the highest bcrypt cost; nil if there is no hash
	iterations map[string]int // the most of each mechanism whose keys passwords are compared with
}

func (e *effort) none() bool { return e.hash == nil && len(e.iterations) == 0 }

// A user has one of keys, hash and secret.
type user struct {
	proof  string                    // as in the file
	keys   map[string]sasl.ScramKeys // by mechanism
	hash   []byte                    // bcrypt
	plain  bool
	secret string // if plain

	right [32]byte // the last right password; zero: none
}

// forPlain are the keys that the password of PLAIN is compared with.
func (u *user) forPlain() (mechanism string, keys sasl.ScramKeys) {
	for _, mechanism := range [...]string{"SCRAM-SHA-256", "SCRAM-SHA-512", "SCRAM-SHA-1"} {
		if k, has := u.keys[mechanism]; has {
			return mechanism, k
		}
	}
	return "", sasl.ScramKeys{}
}

// maxUsersFile is the longest users file, in bytes: hundreds of thousands of users.
const maxUsersFile = 128 << 20

// maxWrongUsers is how many lines of a users file are reported.
const maxWrongUsers = 20

// A UsersError says what is wrong with each line of a users file.
type UsersError struct{ Lines []error }

func (e *UsersError) Error() string { return errors.Join(e.Lines...).Error() }

// LoadUsers reads a users file or sasldb. If lines of it are wrong the error is a UsersError.
func LoadUsers(path string) (*Users, error) {
	u := &Users{path: path}
	rand.Read(u.key[:]) // never fails
	if _, err := u.Reload(); err != nil {
		return nil, err
	}
	return u, nil
}

// Reload reads the file again, and reports whether users have changed. If it
// cannot be used they stay as they are.
func (u *Users) Reload() (changed bool, err error) {
	u.reloading.Lock()
	defer u.reloading.Unlock()
	file, _ := os.Stat(u.path) // the read reports errors
	data, err := files.Read(u.path, maxUsersFile)
	if err != nil {
		return false, err
	}
	now, err := parseFile(u.path, data)
	if err != nil {
		return false, err
	}
	if now.salts == nil {
		now.salts = u.key[:]
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	changed = !maps.EqualFunc(u.users, now.users, func(was, now *user) bool { return was.proof == now.proof })
	for name, is := range now.users {
		if was := u.users[name]; was != nil && was.proof == is.proof {
			is.right = was.right
		}
	}
	if changed || u.users == nil {
		u.forget()
	}
	u.trackRemovals(&now, data, file)
	u.content = now
	return changed, nil
}

// forget drops what was remembered about earlier users.
func (u *Users) forget() {
	u.version++
	u.wrong = NewMemory[[32]byte, struct{}](maxRemembered)
	u.derived = NewMemory[[32]byte, sasl.ScramKeys](maxRemembered)
}

// Watch reloads the users when their file changes, until ctx is done.
func (u *Users) Watch(ctx context.Context, log zerolog.Logger) {
	filewatch.Run(ctx, []string{u.path}, u.Reload, func(err error) {
		if err != nil {
			log.Error().Str("file", u.path).Err(err).Msg("the changed users file cannot be used, so the router keeps the old users")
			return
		}
		for _, warning := range u.Warnings() {
			log.Warn().Msg(warning)
		}
		log.Info().Str("file", u.path).Int("users", u.Len()).Msg("the router has reloaded a changed users file")
	})
}

// Warnings lists lines that are valid, but probably not what was meant.
func (u *Users) Warnings() []string {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.warnings
}

func parseFile(path string, data []byte) (content, error) {
	if !sasldb.Is(data) {
		text, err := files.Decode(path, data)
		if err != nil {
			return content{}, err
		}
		return parseUsers(path, text)
	}
	entries, err := sasldb.Read(data)
	if err != nil {
		return content{}, fmt.Errorf("%s %w", files.Whole(path), err)
	}
	users := make(map[string]*user, len(entries))
	hostname, _ := os.Hostname()
	for _, e := range entries {
		for _, name := range e.Names(hostname) {
			users[name] = &user{plain: true, secret: e.Password, proof: e.Password}
		}
	}
	return summed(users), nil
}

func parseUsers(path, text string) (content, error) {
	users := map[string]*user{}
	var salts []byte
	var wrong []error
	var warnings []string
	number := 0
	for line := range strings.SplitSeq(text, "\n") {
		number++
		if len(wrong) == maxWrongUsers {
			break
		}
		name, proof, is := splitLine(line)
		if !is {
			continue
		}
		bad := func(format string, args ...any) {
			wrong = append(wrong, fmt.Errorf("in line %d of %s, %s", number, files.Whole(path), fmt.Sprintf(format, args...)))
		}
		if secret, is := strings.CutPrefix(proof, saltsPrefix); name == "" && is {
			salts = []byte(secret)
			continue
		}
		if name == "" {
			bad("there must be a user name, a colon and a password")
			continue
		}
		if err := files.CheckUTF8(name); err != nil {
			bad("%v", err)
			continue
		}
		u, err := parseUser(proof)
		if hasProof(name) && (err != nil || users[name] != nil) {
			bad("the colon after the user name is missing")
			continue
		}
		if users[name] != nil {
			bad("user %q is in the file twice", name)
			continue
		}
		if err != nil {
			bad("user %q %v", name, err)
			continue
		}
		if doubt := passwordDoubt(u.secret); doubt != "" && len(warnings) < maxWrongUsers {
			warnings = append(warnings, fmt.Sprintf("in line %d of %s, %s", number, files.Whole(path), doubt))
		}
		users[name] = u
	}
	if wrong != nil {
		return content{}, &UsersError{wrong}
	}
	c := summed(users)
	c.salts, c.warnings = salts, warnings
	return c, nil
}

const (
	saltsPrefix = "{salts}"
	plainPrefix = "{plain}"
)

// splitLine returns what a line says; is is false if it says nothing.
func splitLine(line string) (name, proof string, is bool) {
	line = strings.TrimLeftFunc(strings.TrimSuffix(line, "\r"), files.IsSpace)
	if line == "" || strings.HasPrefix(line, "#") {
		return "", "", false
	}
	name, proof, ok := strings.Cut(line, ":")
	if !ok {
		return "", "", true
	}
	return strings.TrimRightFunc(name, files.IsSpace), strings.TrimLeftFunc(proof, files.IsSpace), true
}

// hasProof reports whether a name has run into its password or key. Errors must not quote such a name.
func hasProof(name string) bool {
	return strings.Contains(name, plainPrefix) || strings.Contains(name, "SCRAM-SHA-") && strings.Contains(name, "$")
}

// parseUser reads what stands behind the name. The text of an error goes on after that.
func parseUser(proof string) (*user, error) {
	u := &user{proof: proof}
	if u.secret, u.plain = strings.CutPrefix(proof, plainPrefix); u.plain {
		return u, nil
	}
	words := strings.FieldsFunc(proof, files.IsSpace)
	for _, word := range words {
		if strings.HasPrefix(word, "SCRAM-") {
			mechanism, keys, err := parseKeys(word)
			if err != nil {
				return nil, err
			}
			if u.keys == nil {
				u.keys = make(map[string]sasl.ScramKeys, 2)
			}
			if _, twice := u.keys[mechanism]; twice {
				return nil, fmt.Errorf("has two keys for %s; remove the older one", mechanism)
			}
			u.keys[mechanism] = keys
			continue
		}
		if _, err := bcrypt.Cost([]byte(word)); err != nil || u.hash != nil {
			return nil, errors.New("must have the password as a SCRAM key, as a bcrypt hash, or in clear text after {plain}")
		}
		u.hash = []byte(word)
	}
	if len(words) == 0 {
		return nil, errors.New("has no password")
	}
	if u.keys != nil {
		u.hash = nil
	}
	return u, nil
}

// summed says of users what they have in common.
func summed(users map[string]*user) content {
	c := content{users: users, count: map[string]int{}, common: map[string]int{}}
	c.iterations = map[string]int{}
	tally := map[string]map[int]int{} // users by mechanism and iterations
	for _, u := range users {
		switch {
		case u.plain:
			c.plain = true
			for _, mechanism := range sasl.ScramMechanisms {
				c.count[mechanism]++
			}
		case u.keys != nil:
			for mechanism, k := range u.keys {
				c.count[mechanism]++
				if tally[mechanism] == nil {
					tally[mechanism] = map[int]int{}
				}
				tally[mechanism][k.Iterations]++
			}
			mechanism, k := u.forPlain()
			c.iterations[mechanism] = max(c.iterations[mechanism], k.Iterations)
		default:
			cost, _ := bcrypt.Cost(u.hash)
			if most, err := bcrypt.Cost(c.hash); err != nil || cost > most {
				c.hash = u.hash
			}
		}
	}
	for _, mechanism := range sasl.ScramMechanisms {
		c.common[mechanism] = minIterations
		most := 0
		for iterations, n := range tally[mechanism] {
			if n > most || n == most && iterations < c.common[mechanism] {
				c.common[mechanism], most = iterations, n
			}
		}
	}
	return c
}

// Len returns the number of users.
func (u *Users) Len() int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.users)
}

// Offers tells whether clients are to be offered a mechanism of SCRAM: if all users can log
// in with it, or some, and the configuration asks for it. Clients choose SCRAM before PLAIN,
// and whoever has only a bcrypt hash could not log in any more.
func (u *Users) Offers(mechanism string, asked bool) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	n := u.count[mechanism]
	return n > 0 && (asked || n == len(u.users))
}

// Without are the users that cannot log in with a mechanism of SCRAM, in alphabetical order.
func (u *Users) Without(mechanism string) (names []string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for name, is := range u.users {
		if _, has := is.keys[mechanism]; !has && !is.plain {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// salt returns the salt of a name that has none in the file.
func (c *content) salt(mechanism, name string) string {
	h := hmac.New(sha256.New, c.salts)
	h.Write([]byte(mechanism))
	h.Write([]byte{0})
	h.Write([]byte(name))
	return string(h.Sum(nil)[:saltSize])
}
