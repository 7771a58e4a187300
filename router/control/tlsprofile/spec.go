package tlsprofile

import "sluice/router/control/files"

// Spec holds the attributes of an sslProfile entity, as configured.
type Spec struct {
	Name               string
	CACertFile         string // PEM file or hashed directory: whom to trust. Empty: the roots of the system
	CertFile           string // PEM: own certificate, with its chain
	PrivateKeyFile     string // PEM: key of CertFile
	Password           string // of the key; env:, file:, pass: and literal: forms
	Protocols          string // TLSv1.2, TLSv1.3, separated by blanks; older ones are left out. Empty: both
	Ciphers            string // OpenSSL cipher string, for TLS up to 1.2. Empty: Go's choice
	UIDFormat          string // which certificate fields make the user identity
	UIDNameMappingFile string // JSON map from identity to display name
	CRLFile            string // PEM or DER: revocation lists
	CloseOutdated      bool   // connections end when certificates or revocation lists change
	AllowMissingCRL    bool   // accept certificates whose issuer has no list in CRLFile
	AllowExpiredCRL    bool   // use lists outside their validity period
	MeshDir            string // where the files are, if "sluice mesh" manages them
}

// SpecError is something wrong with one attribute of a Spec.
type SpecError struct {
	Attribute string // as the schema spells it: certFile, …
	Err       error
	Warning   bool // the profile can be used; Err says what it does instead
}

func (e *SpecError) Error() string { return e.Attribute + ": " + files.Reason(e.Err) }
func (e *SpecError) Unwrap() error { return e.Err }
