// Package enroll is the PKI behind "sluice mesh": a CA, invitations, renewal and revocation. It is exported for the sluice
// command only, and is not a stable API.
//
// Each site keeps its state in a [Dir]. The commands work on those files, and the router's [Member] watches them. Two
// protocols share the routers' TLS port, selected by ALPN. Both send JSON messages with a four-byte length prefix.
//
// sluice-enroll/1 is one request and one response, without a client certificate. The request is a CSR. The CA signs it if
// the key is that of a site (renewal), or if it comes with an HMAC keyed by an invitation (joining). Other sites relay it
// over the overlay. A request holds no secret and is idempotent: relaying or replaying it gains nothing. A peer without
// a certificate can send only one request, of at most 2 KiB within 5 seconds, and a router handles eight such peers at a time.
//
// sluice-crl/1 is a mutual TLS connection beside each connector's connection. It carries the protocol of package overlay:
// the CRL and the other signed items, and requests between sites. An extension of the CRL lists the sites, so comments also
// call the CRL "the list".
//
// A command makes a request to other sites by leaving a file for its router: see [Dir.Ask].
//
// # A site's directory
//
// Files are written atomically, with mode 0600 or its equivalent on Windows. Management can neither read nor write them.
//
//	sluice.conf        the site's own configuration
//	mesh.yaml          an example of a shared configuration, only at the first site
//	mesh.json          the version of the directory's format, which is 1
//	site.key           the site's P-256 key
//	site.pem           the certificate that the site presents to routers
//	listener.pem       the certificate that the site presents to clients
//	ca.pem             the CA's certificate
//	crl.pem            the CRL, which lists the sites and clients in extensions
//	document.json      the mesh's signed configuration, with the password verifiers
//	document.required  a marker that the mesh has a configuration, so that a lost document.json is noticed
//	last-reload.json   the errors that "sluice reload" has withheld from its client
//	router.lock, *.request, *.reply
//	                   the files through which the commands reach the running router
//	proxy-password     the password from the option --proxy
//	ca.key             the CA's key, only at the CA's site
//	sites.json         up to 4,096 sites, clients and invitations, only at the CA's site
//	site-next.pem, ca-next.key, ca-incoming.json
//	                   temporary files while the CA is rotated or moved
//
// A running router repairs a damaged or deleted document.json. A router that finds it so at startup does not start.
//
// # The CA
//
// The CRL is the CA's commit point. Its roster holds all of the CA's state except the keys, the invitations and the
// certificates. So any site can give a restored CA back the state that it has lost (merge.go, recover.go). The CRL also
// names the site that holds the CA (custody.go), and the CAs that are trusted (trust.go, rotate.go). Every other file
// follows from the CRL, so the next process that locks a directory completes a command that was killed. In this package,
// "legacy" means a router or CRL of a version that has no roster.
package enroll
