package enroll

import (
	"strings"
	"testing"
)

var sampleToken = Token{Name: "rome", Role: Edge, Via: Address{"wss", "example.com", "443", "/mesh"}, pin: [32]byte{1}, secret: [16]byte{2}}

func TestTokenText(t *testing.T) {
	text := sampleToken.Encode()
	for _, pasted := range []string{text, " " + text + "\r\n", text[:40] + "\n\u00a0" + text[40:], "“" + text + "”"} {
		if got, err := ParseToken(pasted); err != nil || got != sampleToken {
			t.Errorf("%q: %v, %v", pasted, got, err)
		}
	}
	for i := range text {
		for _, damaged := range []string{text[:i], text[:i] + string(text[i]^1) + text[i+1:]} {
			if _, err := ParseToken(damaged); err == nil {
				t.Errorf("%q is accepted", damaged)
			}
		}
	}
}

func TestParseAddress(t *testing.T) {
	for text, want := range map[string]string{
		"paris": "paris:55671", "10.0.0.1:443": "10.0.0.1:443", "fd00::1": "[fd00::1]:55671", "[::1]:7": "[::1]:7", "amqps://a:1": "a:1",
		"ws://a": "ws://a:80/", "https://a/b/c": "wss://a:443/b/c",
		"": "", ":1": "", "0.0.0.0": "", "a:0": "", "a:65536": "", "1.2.3": "", "a/b": "", "ftp://a": "", "ws://u:p@a": "", "ws://a/%0A}": "", "${A}": "",
	} {
		if got, err := ParseAddress(text); got.String() != want || (err != nil) != (want == "") {
			t.Errorf("%q: %q, %v; want %q", text, got, err, want)
		}
	}
}

func FuzzParseToken(f *testing.F) {
	f.Add(sampleToken.Encode(), "rome", "::1")
	f.Add("sluice1.", "a b", "example.com")
	f.Fuzz(func(t *testing.T, text, name, host string) {
		// The others get past the checksum.
		for _, text := range []string{
			text, Token{Name: name, Role: Edge, Via: Address{Host: host, Port: "1"}}.Encode(), Token{Name: "a", Role: Edge, Via: Address{"ws", host, "1", name}}.Encode(),
		} {
			token, err := ParseToken(text)
			if err != nil {
				continue
			}
			if again, err := ParseToken(token.Encode()); err != nil || again != token || strings.ContainsAny(token.Name+token.Via.String(), "\n\x1b \"#${},") {
				t.Errorf("%#v comes back as %#v, %v", token, again, err)
			}
		}
	})
}
