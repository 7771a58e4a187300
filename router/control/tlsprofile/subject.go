package tlsprofile

import (
	"cmp"
	"encoding/asn1"
	"fmt"
	"slices"
	"strings"
)

// moreAttributeNames extends attributeNames, which must stay as it is for the legacy spelling.
var moreAttributeNames = map[string]string{
	"2.5.4.13": "description", "2.5.4.15": "businessCategory", "2.5.4.16": "postalAddress", "2.5.4.18": "postOfficeBox",
	"2.5.4.19": "physicalDeliveryOfficeName", "2.5.4.20": "telephoneNumber", "2.5.4.23": "facsimileTelephoneNumber",
	"2.5.4.26": "registeredAddress", "2.5.4.31": "member", "2.5.4.32": "owner", "2.5.4.41": "name", "2.5.4.43": "initials",
	"2.5.4.44": "generationQualifier", "2.5.4.45": "x500UniqueIdentifier", "2.5.4.46": "dnQualifier", "2.5.4.49": "distinguishedName",
	"2.5.4.51": "houseIdentifier", "2.5.4.54": "dmdName", "2.5.4.65": "pseudonym", "2.5.4.72": "role",
	"2.5.4.97": "organizationIdentifier", "2.5.4.98": "c3", "2.5.4.99": "n3", "2.5.4.100": "dnsName",
	"1.2.840.113549.1.9.2": "unstructuredName", "1.2.840.113549.1.9.8": "unstructuredAddress",
	"0.9.2342.19200300.100.1.3": "mail", "0.9.2342.19200300.100.1.9": "host", "0.9.2342.19200300.100.1.44": "uid",
	"1.3.6.1.4.1.311.60.2.1.1": "jurisdictionL", "1.3.6.1.4.1.311.60.2.1.2": "jurisdictionST", "1.3.6.1.4.1.311.60.2.1.3": "jurisdictionC",
	"1.2.643.3.131.1.1": "INN", "1.2.643.100.1": "OGRN", "1.2.643.100.3": "SNILS", "1.2.643.100.5": "OGRNIP",
}

// The suffix makes encoding/asn1 expect a SET.
type rawAttributeSET []struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// openSSLSubject spells a DER name as "openssl x509 -nameopt RFC2253" does, and so as Qpid Dispatch
// does. The result is printable ASCII, and empty for a malformed name.
func openSSLSubject(der []byte) string {
	var name []rawAttributeSET
	if _, err := asn1.Unmarshal(der, &name); err != nil {
		return ""
	}
	var rdns []string
	for _, rdn := range slices.Backward(name) {
		var parts []string
		for _, a := range slices.Backward(rdn) {
			oid := a.Type.String()
			value := ""
			short := cmp.Or(attributeNames[oid], moreAttributeNames[oid])
			if short != "" && parses(asn1.Unmarshal(a.Value.FullBytes, &value)) {
				parts = append(parts, short+"="+escapeBytes(escapeSubject(value)))
			} else {
				parts = append(parts, fmt.Sprintf("%s=#%X", cmp.Or(short, oid), a.Value.FullBytes))
			}
		}
		rdns = append(rdns, strings.Join(parts, "+"))
	}
	return strings.Join(rdns, ",")
}

func escapeBytes(text string) string {
	var b []byte
	for _, c := range []byte(text) {
		if c < ' ' || c > '~' {
			b = fmt.Appendf(b, `\%02X`, c)
		} else {
			b = append(b, c)
		}
	}
	return string(b)
}
