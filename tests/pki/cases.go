package pki

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"time"
)

// A Case is one change to a valid chain.
type Case struct {
	Name    string
	Refusal string // part of the error; empty if the chain is accepted
	change  func(*chain)
}

// extension returns the extension 2.5.29.id.
func extension(id int, critical bool, value string) pkix.Extension {
	return pkix.Extension{Id: asn1.ObjectIdentifier{2, 5, 29, id}, Critical: critical, Value: []byte(value)}
}

var (
	unknownCritical = extension(999, true, "\x05\x00")
	onHold          = extension(21, false, "\x0a\x01\x06")
	removeFromCRL   = extension(21, false, "\x0a\x01\x08")
	delta           = extension(27, true, "\x02\x01\x01")
	onlyLeaves      = extension(28, true, "\x30\x03\x81\x01\xff")
	onlyCAs         = extension(28, true, "\x30\x03\x82\x01\xff")
	onlyCompromise  = extension(28, true, "\x30\x04\x83\x02\x06\x40")
	partitionA      = extension(28, true, "\x30\x0e\xa0\x0c\xa0\x0a\x86\x08http://a")
)

const (
	revoked = "has been revoked"
	invalid = "x509:"
	missing = "allowMissingCrl"
	expired = "allowExpiredCrl"
)

// Cases lists the chains to test, each with the expected decision.
var Cases = []Case{
	{"valid", "", func(*chain) {}},
	{"no crlFile", "", func(c *chain) { c.crls = nil }},
	{"issued by the root", "", func(c *chain) { c.leaf.issuer, c.crls = c.root, c.crls[:1] }},
	{"two intermediates", "", func(c *chain) { c.deepen() }},
	{"unknown root", invalid, func(c *chain) { c.leaf.issuer = newCert("other", nil, true) }},
	{"issuer with another key", invalid, func(c *chain) { c.leaf.issuer = newCert("mid", c.root, true) }},
	{"self-signed leaf", invalid, func(c *chain) { c.leaf.issuer = c.leaf }},
	{"pinned leaf", "", func(c *chain) { c.leaf.issuer, c.trusted, c.crls = c.leaf, []*cert{c.leaf}, nil }},
	{"intermediate missing", invalid, func(c *chain) { c.intermediates = nil }},
	{"leaf expired", invalid, func(c *chain) { c.leaf.NotAfter = hours(-1) }},
	{"leaf not yet valid", invalid, func(c *chain) { c.leaf.NotBefore = hours(1) }},
	{"intermediate expired", invalid, func(c *chain) { c.mid.NotAfter = hours(-1) }},
	{"root expired", invalid, func(c *chain) { c.root.NotAfter = hours(-1) }},
	{"intermediate is no CA", invalid, func(c *chain) { c.mid.IsCA = false }},
	{"intermediate lacks keyCertSign", invalid, func(c *chain) { c.mid.KeyUsage = x509.KeyUsageCRLSign }},
	{"CAs without key usage", "", func(c *chain) { c.root.KeyUsage, c.mid.KeyUsage = 0, 0 }},
	{"path too long", invalid, func(c *chain) { c.root.MaxPathLenZero = true }},
	{"name permitted", "", func(c *chain) { c.root.PermittedDNSDomains = []string{"example"} }},
	{"name not permitted", invalid, func(c *chain) { c.root.PermittedDNSDomains = []string{"test"} }},
	{"leaf for email", invalid, func(c *chain) { c.leaf.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageEmailProtection} }},
	{"intermediate for email", invalid, func(c *chain) { c.mid.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageEmailProtection} }},
	{"leaf may not sign", "digitalSignature", func(c *chain) { c.leaf.KeyUsage = x509.KeyUsageDataEncipherment }},
	{"critical extension in the leaf", invalid, func(c *chain) { c.leaf.ExtraExtensions = []pkix.Extension{unknownCritical} }},

	{"leaf revoked", revoked, func(c *chain) { c.midCRL.revoke(c.leaf) }},
	{"intermediate revoked", revoked, func(c *chain) { c.rootCRL.revoke(c.mid) }},
	{"upper intermediate revoked", revoked, func(c *chain) { c.deepen(); c.rootCRL.revoke(c.mid) }},
	{"lower intermediate revoked", revoked, func(c *chain) { c.midCRL.revoke(c.deepen()) }},
	{"root lists its own serial", "", func(c *chain) { c.rootCRL.revoke(c.root) }},
	{"sibling revoked", "", func(c *chain) { c.midCRL.revoke(newCert("sibling", c.mid, false)) }},
	{"same serial at another CA", "", func(c *chain) { c.rootCRL.revoke(c.leaf) }},
	{"on hold", revoked, func(c *chain) { c.midCRL.revoke(c.leaf, onHold) }},
	{"removed from the CRL", "", func(c *chain) { c.midCRL.revoke(c.leaf, removeFromCRL) }},
	{"hold released by a newer CRL", "", func(c *chain) { c.midCRL.revoke(c.leaf, onHold); c.addCRL(c.mid).tbs.ThisUpdate = hours(-1) }},
	{"revoked by a newer CRL", revoked, func(c *chain) { c.midCRL.tbs.ThisUpdate = hours(-3); c.addCRL(c.mid).revoke(c.leaf) }},
	{"version 1", "", func(c *chain) { c.midCRL.tbs.Version = 0 }},
	{"revoked in version 1", revoked, func(c *chain) { c.midCRL.tbs.Version = 0; c.midCRL.revoke(c.leaf) }},
	{"revoked under another spelling", revoked, func(c *chain) { c.midCRL.tbs.Issuer[0][0].Value = "MID"; c.midCRL.revoke(c.leaf) }},
	{"no CRL of the intermediate", missing, func(c *chain) { c.crls = c.crls[:1] }},
	{"no CRL of the root", missing, func(c *chain) { c.crls = c.crls[1:] }},
	{"CRL expired", expired, func(c *chain) { c.midCRL.tbs.NextUpdate = hours(-1) }},
	{"root CRL expired", expired, func(c *chain) { c.rootCRL.tbs.NextUpdate = hours(-1) }},
	{"revoked in an expired CRL", revoked, func(c *chain) { c.midCRL.tbs.NextUpdate = hours(-1); c.midCRL.revoke(c.leaf) }},
	{"CRL not yet valid", expired, func(c *chain) { c.midCRL.tbs.ThisUpdate = hours(1) }},
	{"CRL without nextUpdate", "", func(c *chain) { c.midCRL.tbs.NextUpdate = time.Time{} }},
	{"expired and current CRL", "", func(c *chain) { c.midCRL.tbs.NextUpdate = hours(-1); c.addCRL(c.mid) }},
	{"CRL with a bad signature", "signature", func(c *chain) { c.midCRL.signer = c.root }},
	{"newer CRL with a bad signature", "signature", func(c *chain) { c.midCRL.tbs.ThisUpdate = hours(-3); c.addCRL(c.mid).signer = c.root }},
	{"CRL of the CA's next key", "", func(c *chain) {
		next := newCert("mid", c.root, true)
		l := c.addCRL(next)
		l.tbs.ThisUpdate = hours(-1)
		l.extend(extension(35, false, "\x30\x16\x80\x14"+string(next.SubjectKeyId)))
	}},
	{"issuer lacks cRLSign", "cRLSign", func(c *chain) { c.mid.KeyUsage = x509.KeyUsageCertSign }},
	{"critical extension in the CRL", "critical", func(c *chain) { c.midCRL.extend(unknownCritical) }},
	{"critical extension in an entry", "critical", func(c *chain) { c.midCRL.revoke(c.root, unknownCritical) }},
	{"only a delta CRL", missing, func(c *chain) { c.midCRL.extend(delta); c.midCRL.extend(extension(20, false, "\x02\x01\x02")) }},
	{"scopes match", "", func(c *chain) { c.midCRL.extend(onlyLeaves); c.rootCRL.extend(onlyCAs) }},
	{"CRL only for CAs", missing, func(c *chain) { c.midCRL.extend(onlyCAs) }},
	{"CRL only for leaves", missing, func(c *chain) { c.rootCRL.extend(onlyLeaves) }},
	{"CRL only for some reasons", "scope", func(c *chain) { c.midCRL.extend(onlyCompromise) }},
	{"right partition", "", func(c *chain) { c.midCRL.extend(partitionA); c.leaf.CRLDistributionPoints = []string{"http://a"} }},
	{"wrong partition", missing, func(c *chain) { c.midCRL.extend(partitionA); c.leaf.CRLDistributionPoints = []string{"http://b"} }},
}

// deepen inserts a second intermediate above the leaf.
func (c *chain) deepen() *cert {
	c.leaf.issuer = newCert("lower", c.mid, true)
	c.intermediates = append(c.intermediates, c.leaf.issuer)
	c.addCRL(c.leaf.issuer)
	return c.leaf.issuer
}
