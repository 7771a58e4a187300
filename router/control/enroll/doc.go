// Package enroll is the PKI behind "sluice mesh": a CA, invitations, renewal and revocation. It is
// exported for the sluice command only, and is not a stable API.
//
// Each site keeps its state in a [Dir]. The commands work on those files, and the router's [Member]
// watches them. Two protocols share the routers' TLS port, selected by ALPN. Both send JSON messages
// with a four-byte length prefix.
//
// sluice-enroll/1 is one request and one response, without a client certificate. The request is a CSR.
// The CA signs it if the key is that of a site (renewal), or if it comes with an HMAC keyed by an
// invitation (joining). Other sites relay it over the overlay. A request holds no
// secret and is idempotent: relaying or replaying it gains nothing.
//
// sluice-crl/1 is a mutual TLS connection beside each connector's, and carries package overlay: the CRL and
// the other signed items, and requests between sites. An extension of the CRL lists the sites.
//
// A command makes such a request by leaving a file for its router: see [Dir.Ask].
//
// # The CA
//
// The CRL is the CA's commit point, and holds all of its state but the keys, the invitations and the certificates. So any
// site can give a restored CA back what it has lost (merge.go, recover.go). The CRL also names the site that holds the CA
// (custody.go), and the CAs that are trusted (trust.go, rotate.go). Every other file follows from it, so whoever next
// locks a directory completes a command that was killed. Here "legacy" means a router or CRL from before this roster.
package enroll
