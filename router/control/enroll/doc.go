// Package enroll is the PKI behind "sluice mesh": a CA, invitations, renewal and revocation. It is exported for the sluice
// command only, and is not a stable API.
//
// Each site keeps its state in a [Dir]. The commands work on those files, and the router's [Member] watches them. Two
// protocols share the routers' TLS port, selected by ALPN. Both send JSON messages with a four-byte length prefix.
//
// sluice-enroll/1 is one request and one response, without a client certificate. The request is a CSR. The CA signs it if
// the key is that of a site (renewal), or if it comes with an HMAC keyed by an invitation (joining). Other sites relay it
// over the overlay. A request holds no secret and is idempotent: relaying or replaying it gains nothing.
//
// sluice-crl/1 is a mutual TLS connection beside each connector's connection. It carries the protocol of package overlay:
// the CRL and the other signed items, and requests between sites. An extension of the CRL lists the sites, so comments also
// call the CRL "the list".
//
// A command makes a request to other sites by leaving a file for its router: see [Dir.Ask].
//
// # The CA
//
// The CRL is the CA's commit point. Its roster holds all of the CA's state except the keys, the invitations and the
// certificates. So any site can give a restored CA back the state that it has lost (merge.go, recover.go). The CRL also
// names the site that holds the CA (custody.go), and the CAs that are trusted (trust.go, rotate.go). Every other file
// follows from the CRL, so the next process that locks a directory completes a command that was killed. In this package,
// "legacy" means a router or CRL of a version that has no roster.
package enroll
