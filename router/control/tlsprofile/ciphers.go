package tlsprofile

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
)

// openSSLNames are the names by which OpenSSL knows the cipher suites of
// crypto/tls, for TLS up to 1.2, in order of preference.
var openSSLNames = []struct {
	name  string
	suite uint16
}{
	{"ECDHE-ECDSA-AES128-GCM-SHA256", tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256},
	{"ECDHE-RSA-AES128-GCM-SHA256", tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256},
	{"ECDHE-ECDSA-AES256-GCM-SHA384", tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384},
	{"ECDHE-RSA-AES256-GCM-SHA384", tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384},
	{"ECDHE-ECDSA-CHACHA20-POLY1305", tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256},
	{"ECDHE-RSA-CHACHA20-POLY1305", tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256},
	{"ECDHE-ECDSA-AES128-SHA", tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA},
	{"ECDHE-RSA-AES128-SHA", tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA},
	{"ECDHE-ECDSA-AES256-SHA", tls.TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA},
	{"ECDHE-RSA-AES256-SHA", tls.TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA},
	{"ECDHE-ECDSA-AES128-SHA256", tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256},
	{"ECDHE-RSA-AES128-SHA256", tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256},
	{"AES128-GCM-SHA256", tls.TLS_RSA_WITH_AES_128_GCM_SHA256},
	{"AES256-GCM-SHA384", tls.TLS_RSA_WITH_AES_256_GCM_SHA384},
	{"AES128-SHA", tls.TLS_RSA_WITH_AES_128_CBC_SHA},
	{"AES256-SHA", tls.TLS_RSA_WITH_AES_256_CBC_SHA},
	{"AES128-SHA256", tls.TLS_RSA_WITH_AES_128_CBC_SHA256},
	{"ECDHE-RSA-DES-CBC3-SHA", tls.TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA},
	{"DES-CBC3-SHA", tls.TLS_RSA_WITH_3DES_EDE_CBC_SHA},
	{"ECDHE-ECDSA-RC4-SHA", tls.TLS_ECDHE_ECDSA_WITH_RC4_128_SHA},
	{"ECDHE-RSA-RC4-SHA", tls.TLS_ECDHE_RSA_WITH_RC4_128_SHA},
	{"RC4-SHA", tls.TLS_RSA_WITH_RC4_128_SHA},
}

// foreignParts are parts of names that OpenSSL knows and Go does not implement.
// Such suites are passed over as long as another remains.
var foreignParts = []string{"DHE-RSA-", "DHE-DSS-", "DHE-PSK-", "ADH-", "AECDH-", "ECDH-", "DH-", "PSK-", "SRP-", "CAMELLIA", "ARIA",
	"CCM", "GOST", "KRB5-", "-MD5", "DES-CBC-", "SEED-", "IDEA-", "NULL-", "EXP-", "EDH-", "ECDHE-RSA-AES256-SHA384", "ECDHE-ECDSA-AES256-SHA384", "AES256-SHA256"}

// groups are words of cipher strings that stand for many suites, and how to
// tell whether a suite, by its OpenSSL name, is among them.
var groups = map[string]func(name string) bool{
	"ALL":     func(name string) bool { return !has("DES")(name) && !has("RC4")(name) }, // OpenSSL is built without those
	"DEFAULT": strong,
	"HIGH":    strong,
	"SECURE":  strong,
	"MEDIUM":  has("RC4"),
	"RC4":     has("RC4"),
	"3DES":    has("DES"),
	"DES":     func(string) bool { return false }, // single DES
	"AES":     has("AES"), "AES128": has("AES128"), "AES256": has("AES256"), "AESGCM": has("GCM"), "CHACHA20": has("CHACHA20"),
	"ECDHE": has("ECDHE"), "EECDH": has("ECDHE"), "kEECDH": has("ECDHE"), "kECDHE": has("ECDHE"),
	"ECDSA": has("ECDSA"), "aECDSA": has("ECDSA"),
	"RSA": rsaKeys, "kRSA": rsaKeys,
	"aRSA":   func(name string) bool { return !strings.Contains(name, "ECDSA") },
	"SHA256": has("SHA256"), "SHA384": has("SHA384"), // but see withoutAEAD
	"SHA": sha1Suite, "SHA1": sha1Suite,
	// The protocol version that introduced a suite.
	"SSLv3": func(name string) bool { return sha1Suite(name) && rsaKeys(name) },
	"TLSv1": tls10Suite, "TLSv1.0": tls10Suite,
	"TLSv1.2": func(name string) bool { return !sha1Suite(name) },
	"FIPS":    has("AES"), "CBC": func(name string) bool { return has("AES")(name) && !has("GCM")(name) },
	"SUITEB128": suiteB("GCM"), "SUITEB128ONLY": suiteB("128-GCM"), "SUITEB192": suiteB("256-GCM"),
	"PROFILE=SYSTEM": strong, // Red Hat's crypto policy
	// What Go implements none of; existing strings exclude them.
	"LOW": none, "EXP": none, "EXPORT": none, "EXPORT40": none, "EXPORT56": none, "NULL": none, "eNULL": none, "aNULL": none,
	"MD5": none, "PSK": none, "SRP": none, "DSS": none, "aDSS": none, "ADH": none, "AECDH": none, "CAMELLIA": none, "SEED": none,
	"IDEA": none, "DH": none, "DHE": none, "EDH": none, "kEDH": none, "kDHE": none, "ECDH": has("ECDHE"), "RC2": none, "ARIA": none, "SSLv2": none,
	"COMPLEMENTOFALL": none, "COMPLEMENTOFDEFAULT": none, "TLSv1.1": none, "TLSv1.3": none, "KRB5": none, "kSRP": none, "aSRP": none,
	"kPSK": none, "aPSK": none, "kRSAPSK": none, "kDHEPSK": none, "kECDHEPSK": none, "kDH": none, "aDH": none, "kDHr": none, "kDHd": none,
	"kECDH": none, "aECDH": none, "kECDHr": none, "kECDHe": none,
}

func has(part string) func(string) bool {
	return func(name string) bool { return strings.Contains(name, part) }
}
func none(string) bool            { return false }
func rsaKeys(name string) bool    { return !strings.HasPrefix(name, "ECDHE") }
func sha1Suite(name string) bool  { return strings.HasSuffix(name, "-SHA") }
func tls10Suite(name string) bool { return sha1Suite(name) && !rsaKeys(name) }
func suiteB(part string) func(string) bool {
	return func(name string) bool { return has("ECDSA")(name) && has(part)(name) }
}
func strong(name string) bool {
	return strings.HasPrefix(name, "ECDHE") && !has("DES")(name) && !has("RC4")(name)
}

// parseCiphers parses an OpenSSL cipher string as far as Go can follow it: names
// of suites, groups of them joined by "+", and exclusions with "!" or "-". Like OpenSSL, it skips unknown words.
func parseCiphers(text string) ([]uint16, error) {
	var chosen []uint16
	excluded := map[uint16]bool{}
	for _, word := range cipherWords(text) {
		name := strings.TrimLeft(word, "!-")
		suites, _ := suitesOf(name)
		if parts := strings.Split(name, "+"); name != word && (slices.Contains(parts, "SHA256") || slices.Contains(parts, "SHA384")) {
			suites = withoutAEAD(suites)
		}
		for _, s := range suites {
			switch word[0] {
			case '!':
				excluded[s] = true
				fallthrough
			case '-':
				chosen = slices.DeleteFunc(chosen, func(c uint16) bool { return c == s })
			default:
				if !excluded[s] && !slices.Contains(chosen, s) {
					chosen = append(chosen, s)
				}
			}
		}
	}
	if unknown := unknownCiphers(text); len(chosen) == 0 && unknown != nil {
		return nil, fmt.Errorf("there is no cipher suite or group %s", quoted(unknown))
	}
	if len(chosen) == 0 {
		return nil, fmt.Errorf("%q allows no cipher suite that the router supports", text)
	}
	return chosen, nil
}

// withoutAEAD is for exclusions. To OpenSSL, SHA256 and SHA384 name a MAC, which AEAD suites lack:
// "!SHA1:!SHA256:!SHA384" is the usual way to keep only those.
func withoutAEAD(suites []uint16) []uint16 {
	return slices.DeleteFunc(suites, func(s uint16) bool { return strings.Contains(tls.CipherSuiteName(s), "GCM") })
}

// cipherWords splits a cipher string. It leaves out what only concerns the order, which is Go's, and @ commands.
func cipherWords(text string) (words []string) {
	for _, word := range strings.FieldsFunc(text, func(c rune) bool { return strings.ContainsRune(":, \t;", c) }) {
		word, _, _ = strings.Cut(word, "@")
		for _, word := range strings.Fields(strings.ReplaceAll(word, "!", " !")) { // which needs no separator
			if word[0] != '+' {
				words = append(words, word)
			}
		}
	}
	return words
}

func unknownCiphers(text string) (unknown []string) {
	for _, word := range cipherWords(text) {
		name := strings.TrimLeft(word, "!-")
		if _, known := suitesOf(name); !known {
			unknown = append(unknown, name)
		}
	}
	return unknown
}

// suitesOf returns the suites that one word of a cipher string names; false if it
// is no such word.
func suitesOf(word string) ([]uint16, bool) {
	for _, n := range openSSLNames {
		if n.name == word || tls.CipherSuiteName(n.suite) == word {
			return []uint16{n.suite}, true
		}
	}
	if strings.HasPrefix(word, "TLS_AES_") || strings.HasPrefix(word, "TLS_CHACHA20_") {
		return nil, true // of TLS 1.3, whose suites are not for choosing
	}
	var member []func(string) bool
	for _, g := range strings.Split(word, "+") {
		m, ok := groups[g]
		if !ok {
			member = nil
			break
		}
		member = append(member, m)
	}
	if member == nil {
		for _, part := range foreignParts {
			if strings.Contains(word, part) {
				return nil, true
			}
		}
		return nil, false
	}
	var suites []uint16
	for _, n := range openSSLNames {
		in := true
		for _, m := range member {
			in = in && m(n.name)
		}
		if in {
			suites = append(suites, n.suite)
		}
	}
	return suites, true
}
