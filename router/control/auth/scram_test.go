package auth

import (
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/sasl"
)

// keys returns the keys of a password, as few iterations as can be.
func keys(t testing.TB, password string, mechanisms ...string) string {
	t.Helper()
	var words []string
	for _, mechanism := range mechanisms {
		k, err := sasl.MakeScramKeys(mechanism, password, "salt of the file", minIterations)
		if err != nil {
			t.Fatal(err)
		}
		words = append(words, formatKeys(mechanism, k))
	}
	return strings.Join(words, " ")
}

func load(t testing.TB, path string) *Users {
	t.Helper()
	u, err := LoadUsers(path)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

// login has a client log in with a mechanism of SCRAM. challenge is what the client got to know
// of the user.
func login(t testing.TB, q *Queue, u *Users, mechanism, user, password string) (challenge, identity string) {
	t.Helper()
	s := sasl.NewServer(&sasl.Scram{Mechanism: mechanism, Lookup: func(name string) sasl.ScramLogin {
		return q.Scram(u, mechanism, netip.Addr{}, name)
	}})
	c := sasl.NewClient(sasl.Credentials{User: user, Password: password})
	first, err := c.HandleMechanisms(&frames.SASLMechanisms{Mechanisms: []amqp.Symbol{amqp.Symbol(mechanism)}})
	if err != nil {
		t.Fatal(err)
	}
	r := s.HandleInit(first)
	_, challenge, _ = strings.Cut(string(r.Challenge.Challenge), ",")
	for !r.Done() {
		response, err := c.HandleChallenge(r.Challenge)
		if err != nil {
			t.Fatal(err)
		}
		for r = s.HandleResponse(response); r.Pending != nil; {
			r = s.Resume(r.Pending(t.Context()))
		}
	}
	return challenge, r.Result.User
}

// Users log in with SCRAM and PLAIN, whether the file has keys, the password, or a hash, which
// is for PLAIN alone; and so do those of a sasldb.
func TestWaysToLogIn(t *testing.T) {
	file := load(t, write(t, "", "a:"+keys(t, "p", "SCRAM-SHA-256", "SCRAM-SHA-512")+"\nb:"+keys(t, "p", "SCRAM-SHA-512")+" "+hash(t, "other")+"\n"+
		"c:{plain}p\nd:"+hash(t, "p")+"\ne:{plain}\n"))
	db := load(t, "sasldb/testdata/small.sasldb")
	for _, test := range []struct {
		u              *Users
		user, password string
		want           string // mechanisms
	}{
		{file, "a", "p", "SCRAM-SHA-512 SCRAM-SHA-256 PLAIN"},
		{file, "b", "p", "SCRAM-SHA-512 PLAIN"},
		{file, "b", "other", ""}, // keys count
		{file, "c", "p", "SCRAM-SHA-512 SCRAM-SHA-256 SCRAM-SHA-1 PLAIN"},
		{file, "d", "p", "PLAIN"},
		{file, "e", "", "PLAIN"}, // the mechanism refuses it
		{file, "f", "", ""},
		{file, "a", "q", ""},
		{db, "test@domain.com", "secret", "SCRAM-SHA-512 SCRAM-SHA-256 SCRAM-SHA-1 PLAIN"},
		{db, "test", "secret", ""},
		{db, "test@domain.com", "", ""},
	} {
		q := NewQueue()
		for range 2 { // from memory, too
			var got []string
			for _, mechanism := range sasl.ScramMechanisms {
				if _, user := login(t, q, test.u, mechanism, test.user, test.password); user == test.user {
					got = append(got, mechanism)
				}
			}
			if user, ok := verify(t, test.u, test.user, test.password); ok && user == test.user {
				got = append(got, "PLAIN")
			}
			if strings.Join(got, " ") != test.want {
				t.Errorf("%s with %q: %v, want %s", test.user, test.password, got, test.want)
			}
		}
	}
}

// Clients choose SCRAM before PLAIN: it is offered if all users can log in with it, or if the
// configuration asks for it and some can.
func TestOffers(t *testing.T) {
	all, some := keys(t, "p", "SCRAM-SHA-256", "SCRAM-SHA-512"), keys(t, "p", "SCRAM-SHA-256")
	for text, want := range map[string]string{
		"a:" + all + "\nb:" + some:         "SCRAM-SHA-512 if asked, SCRAM-SHA-256",
		"a:" + all + "\nb:" + hash(t, "p"): "SCRAM-SHA-512 if asked, SCRAM-SHA-256 if asked",
		"a:" + hash(t, "p"):                "",
		"a:{plain}p":                       "SCRAM-SHA-512, SCRAM-SHA-256, SCRAM-SHA-1",
		"# nobody":                         "",

		"a:{plain}p\nb:" + keys(t, "", "SCRAM-SHA-1"): "SCRAM-SHA-512 if asked, SCRAM-SHA-256 if asked, SCRAM-SHA-1",
	} {
		u := load(t, write(t, "", text))
		var got []string
		for _, mechanism := range sasl.ScramMechanisms {
			switch {
			case u.Offers(mechanism, false):
				got = append(got, mechanism)
			case u.Offers(mechanism, true):
				got = append(got, mechanism+" if asked")
			}
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("%.20s…: %v, want %s", text, got, want)
		}
	}
}

// RFC 5802 §5.1 has the server tell salt and iteration count before it knows who asks. They do
// not tell which names there are: those of unknown names look alike and stay the same, also when
// the router starts again or another user is added.
func TestUnknownNamesHaveSalts(t *testing.T) {
	path := write(t, "", ":{salts}abc\na:"+keys(t, "p", "SCRAM-SHA-256")+"\n")
	seen := map[string]string{}
	for range 2 {
		u := load(t, path)
		for _, name := range []string{"a", "b", "c"} {
			challenge, user := login(t, NewQueue(), u, "SCRAM-SHA-256", name, "q")
			if user != "" || len(challenge) != len("s=aaaaaaaaaaaaaaaaaaaaaa==,i=4096") {
				t.Errorf("%s: %s as %q", name, challenge, user)
			}
			if was := seen[name]; was != "" && was != challenge {
				t.Errorf("%s: %s, and before %s", name, challenge, was)
			}
			seen[name] = challenge
		}
		text, _ := os.ReadFile(path)
		write(t, path, string(text)+"d:{plain}x\n")
	}
	if seen["b"] == seen["c"] {
		t.Error("two names have one salt")
	}
}

// An unknown name costs the same work as one of a sasldb, whose keys have to be made, and
// is remembered likewise.
func TestUnknownNamesCostTheSame(t *testing.T) {
	u, q := load(t, "sasldb/testdata/small.sasldb"), NewQueue()
	for i, name := range []string{"test@domain.com", "nobody@domain.com"} {
		for range 2 {
			login(t, q, u, "SCRAM-SHA-1", name, "wrong")
		}
		if n := len(u.derived.young); n != i+1 {
			t.Errorf("%s: keys were made %d times", name, n)
		}
	}
	if f, _ := q.wrong.Get(netip.Addr{}); f.count != 4 {
		t.Errorf("%d wrong passwords of 4 count", f.count)
	}
}

// A wrong password of PLAIN costs as much for all names: the costliest keys and the costliest
// hash.
func TestRestOfTheEffort(t *testing.T) {
	u := load(t, write(t, "", "a:"+keys(t, "p", "SCRAM-SHA-256")+"\nb:"+hash(t, "p")+"\nc:"+hash(t, "p")+"\n"))
	if u.iterations["SCRAM-SHA-256"] != minIterations || u.hash == nil || u.none() {
		t.Errorf("%+v", u.effort)
	}
}

// Logins whose keys are at hand do not wait for those whose passwords have to be compared, and
// thousands of clients that come back at once are all let in.
func TestKeysNeedNoTurn(t *testing.T) {
	u := load(t, write(t, "", "a:"+keys(t, "p", "SCRAM-SHA-256")+"\n"))
	atDoor(t, func(d *door) {
		d.login("b")
		if _, user := login(t, d.Queue, u, "SCRAM-SHA-256", "a", "p"); user != "a" || d.waiting+d.comparing != 1 {
			t.Errorf("%q has waited", user)
		}
	})
}

func BenchmarkLogins(b *testing.B) {
	path := b.TempDir() + "/users"
	proof, err := newKeys("p", keyMechanisms)
	if err != nil {
		b.Fatal(err)
	}
	os.WriteFile(path, []byte("a:"+proof+"\n"), 0o600)
	u, q := load(b, path), NewQueue()
	b.Run("PLAIN", func(b *testing.B) {
		for i := 0; b.Loop(); i++ {
			q.Verify(b.Context(), u, Login{User: "a", Password: fmt.Sprint(i)})
		}
	})
	b.Run("SCRAM", func(b *testing.B) { // both sides but for the derivation, which the client remembers
		k, _ := u.scram("SCRAM-SHA-256", "a")
		for i := 0; b.Loop(); i++ {
			l := q.Scram(u, "SCRAM-SHA-256", netip.Addr{}, "a")
			l.Verify(b.Context(), []byte(fmt.Sprint(i)), func(got sasl.ScramKeys) bool { return slices.Equal(got.Stored, k.Stored) })
		}
	})
}
