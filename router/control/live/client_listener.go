package live

import (
	"fmt"

	"sluice/router/control/measure"
)

// clientListener reports the certificate that a site shows to the mesh's clients. It is called with looking held.
func (f *finding) clientListener(profile, text, advice string, unusable bool) {
	key := profile + " for clients"
	f.add(measure.Problem{
		Kind: measure.CertificateEnds, Critical: unusable, Type: "sslProfile", Entity: profile, Name: profile, Key: key, Since: f.began(measure.CertificateEnds, key, 0),
		Text:   fmt.Sprintf("the certificate of the listener for clients at site %s %s", f.Router.ID, measure.Cut(text, 2*maxAdvised)),
		Advice: advice + ". See the log", Command: "sluice stat log SERVER",
	})
}
