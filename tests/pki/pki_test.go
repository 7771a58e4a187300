package pki

import (
	"fmt"
	"strings"
	"testing"

	"sluice/router/control/tlsprofile"
	"sluice/tests/harness/slow"
)

func TestDecisions(t *testing.T) {
	slow.Test(t)
	// OpenSSL needs -partial_chain for an anchor that is not self-signed.
	partial := []Case{
		{"intermediate as anchor", "", func(c *chain) { c.trusted, c.crls = c.intermediates, c.crls[1:] }},
		{"revoked anchor", revoked, func(c *chain) { c.trusted = c.intermediates; c.rootCRL.revoke(c.mid) }},
	}
	for _, c := range append(partial, Cases...) {
		t.Run(c.Name, func(t *testing.T) {
			for _, chainFile := range []bool{false, true} {
				f := c.Write(t, chainFile)
				for _, listener := range []bool{false, true} {
					if err := f.Handshake(listener); (err == nil) != (c.Refusal == "") || !strings.Contains(fmt.Sprint(err), c.Refusal) {
						t.Errorf("chain file %v, listener %v: got %v, want %q", chainFile, listener, err, c.Refusal)
					}
				}
				// The remedies admit what the errors promise, and nothing else.
				f.Verifier.AllowMissingCRL, f.Verifier.AllowExpiredCRL = c.Refusal != expired, c.Refusal != missing
				if err := f.Handshake(true); (err == nil) != (c.Refusal == "" || c.Refusal == missing || c.Refusal == expired) {
					t.Errorf("chain file %v, lenient: %v", chainFile, err)
				}
			}
		})
	}
}

func TestCheckPredictsRefusals(t *testing.T) {
	for _, c := range Cases {
		switch c.Name {
		case "valid", "no CRL of the root", "CRL expired", "CRL with a bad signature", "issuer lacks cRLSign":
			problems := tlsprofile.Check(c.Write(t, true).Verifier)
			if len(problems) != min(len(c.Refusal), 1) || !strings.Contains(fmt.Sprint(problems), c.Refusal) {
				t.Errorf("%s: %v", c.Name, problems)
			}
		}
	}
}
