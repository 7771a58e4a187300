package enroll

import (
	"crypto/x509"
	"slices"
	"strings"
	"testing"
	"time"
)

var clientHostCases = map[string]string{ // "" for an error
	"Paris.Example.com.":             "paris.example.com:5671",
	"a, b:443,a":                     "a:5671 b:443",
	"192.0.2.7,::1,[2001:db8::1]:99": "192.0.2.7:5671 [::1]:5671 [2001:db8::1]:99",
	"::ffff:192.0.2.7":               "192.0.2.7:5671",

	"": "", "a,": "", "*.example.com": "", "0.0.0.0": "", "::": "", "a b": "", "a:0": "", "a:": "", "a:99999": "", "amqps://a": "", "a/": "",
	"a..b": "", "-a": "", "a_b": "", "é.example": "", "1.2.3": "", "u@a": "", "fe80::1%eth0": "", strings.Repeat("a", 64): "",
}

func TestParseClientHosts(t *testing.T) {
	for text, want := range clientHostCases {
		hosts, err := ParseClientHosts(text, DefaultClientPort)
		if got := strings.Join(hosts, " "); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: %q, %v; want %q", text, got, err, want)
		}
	}
}

func FuzzParseClientHosts(f *testing.F) {
	for text := range clientHostCases {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		hosts, err := ParseClientHosts(text, DefaultClientPort)
		if err != nil {
			return
		}
		if again, err := ParseClientHosts(strings.Join(hosts, ","), "1"); err != nil || !slices.Equal(again, hosts) {
			t.Fatalf("%q gives %q, and then %q, %v", text, hosts, again, err)
		}
		c := subjectAltNames(new(x509.Certificate), hosts)
		for _, h := range hosts {
			if at, err := ParseAddress(h); err != nil || c.VerifyHostname(at.Host) != nil {
				t.Fatalf("%q gives %q, at which no client can verify the site", text, h)
			}
		}
	})
}

func TestNamesBelongToOneKind(t *testing.T) {
	d := Dir(t.TempDir())
	if err := d.InitWith("paris", Address{Host: "paris", Port: "1"}, time.Hour, []string{"gate:5671"}, []byte("#")); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		name, role, host string
		want             string // in the error
	}{
		{"billing", Client, "", ""},
		{"billing", Client, "", ""},
		{"Billing", Edge, "", "name of a client"},
		{"PARIS", Client, "", "name of a site"},
		{"anonymous", Client, "", "without a login"},
		{"rome", Interior, "rome:1", ""},
		{"rome", Client, "", "name of a site"},
		{"shop", Edge, "rome:1", "name of another site"},
		{"gate", Interior, "", "client host of site"},
	} {
		_, err := d.InviteWith(Invitation{Name: step.name, Role: step.role, ClientHosts: strings.Fields(step.host), Expires: time.Now().Add(time.Hour)})
		if (err == nil) != (step.want == "") || err != nil && !strings.Contains(err.Error(), step.want) {
			t.Errorf("%+v: %v", step, err)
		}
	}
	_ = d.withAuthority(func(a *authority) error {
		for user, free := range map[string]bool{"alice": true, "Rome": false, "billing": false} {
			if err := a.checkUserNames([]string{user}); (err == nil) != free {
				t.Errorf("user %s: %v", user, err)
			}
		}
		return nil
	})
}
