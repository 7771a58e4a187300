package stat

var certificates = &View{
	Name: "certificates", Also: []string{"certificate", "certs"}, About: "loaded certificates and CAs, and when they expire",
	typ: "certificate", names: []string{"sslProfile", "subject"}, order: []string{"profile"},
	columns: []Column{
		of(text, "profile", "sslProfile").cut(12),
		of(text, "usage", "usage"),
		of(text, "subject", "subject").cut(16),
		of(text, "issuer", "issuer").cut(16).rank(1),
		of(moment, "expires", "notAfter"),
		of(text, "valid-for", "hosts").cut(16).rank(2),
		of(text, "file", "file").onlyWide(),
		of(text, "sha256", "fingerprint").onlyWide(),
	},
}
