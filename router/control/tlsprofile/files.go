package tlsprofile

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"sluice/router/control/files"
)

// The names that "openssl rehash" creates. OpenSSL trusts nothing else in a directory.
var (
	hashedCert = regexp.MustCompile(`^[0-9a-f]{8}\.\d+$`)
	hashedCRL  = regexp.MustCompile(`^[0-9a-f]{8}\.r\d+$`)
)

// expand returns path itself, or the hashed entries of the directory at path. It warns about files
// whose PEM blocks of the given type have no hashed name.
func (l *loader) expand(attribute, path string, hashed *regexp.Regexp, label string) (paths []string) {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		return []string{path}
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		l.fail(attribute, err)
		return nil
	}
	var others []string
	var size int64
	for _, e := range entries {
		name := filepath.Join(path, e.Name())
		switch info, err := os.Stat(name); {
		case slices.Contains([]string{".pem", ".crt", ".cer", ".crl"}, filepath.Ext(name)):
			others = append(others, name)
		case !hashed.MatchString(e.Name()):
		case errors.Is(err, fs.ErrNotExist): // a deleted CA must stop being trusted
			l.warn(attribute, fmt.Errorf("%s is a dangling link; run \"openssl rehash\" on its directory", name))
		case err != nil:
			l.fail(attribute, err)
		default:
			paths, size = append(paths, name), size+info.Size()
		}
	}
	switch {
	case paths == nil:
		l.fail(attribute, fmt.Errorf("%s is a directory without hashed names; run \"openssl rehash\" on it, or name a file", path))
	case size > files.MaxPEM:
		l.fail(attribute, fmt.Errorf("the files in %s exceed %d bytes", path, files.MaxPEM))
		return nil
	default:
		l.warnUnhashed(attribute, label, paths, others)
	}
	return paths
}

func (l *loader) warnUnhashed(attribute, label string, hashed, others []string) {
	blocks := func(path string) []pemBlock { // errors matter only for hashed files, and are reported when those load
		data, _ := files.Read(path, files.MaxPEM)
		list, _ := parsePEM(path, data)
		return list
	}
	used := make(map[[sha256.Size]byte]bool)
	for _, path := range hashed {
		for _, b := range blocks(path) {
			used[sha256.Sum256(b.Bytes)] = true
		}
	}
	for _, path := range others {
		if slices.ContainsFunc(blocks(path), func(b pemBlock) bool { return b.Type == label && !used[sha256.Sum256(b.Bytes)] }) {
			l.warn(attribute, fmt.Errorf("%s has no hashed name and is not used; run \"openssl rehash\" on its directory", path))
		}
	}
}

// blocks reads a PEM file. It returns false if it has reported an error.
func (l *loader) blocks(attribute, path string) ([]pemBlock, bool) {
	data := l.read(attribute, path)
	if data == nil {
		return nil, false
	}
	blocks, err := parsePEM(path, data)
	if err != nil {
		l.fail(attribute, err)
	}
	return blocks, err == nil
}

// readPEM returns a certificate or key file in canonical form, or nil after an error.
func (l *loader) readPEM(attribute, path string) []byte {
	blocks, ok := l.blocks(attribute, path)
	if !ok {
		return nil
	}
	text, keys := []byte{}, 0
	for _, b := range blocks {
		if strings.HasSuffix(b.Type, "PRIVATE KEY") {
			if keys++; keys == 2 {
				l.warn(attribute, fmt.Errorf("%s has a second private key at line %d, which is not used; remove it", path, b.line))
			}
		}
		if der, _ := certificateOf(b); der != nil {
			b.Block = &pem.Block{Type: "CERTIFICATE", Bytes: der}
		}
		text = append(text, pem.EncodeToMemory(b.Block)...)
	}
	return text
}

// certificateOf returns the certificate in a block, or nil. OpenSSL's TRUSTED CERTIFICATE can
// restrict it to certain purposes.
func certificateOf(b pemBlock) (der []byte, restricted bool) {
	switch b.Type {
	case "CERTIFICATE", "X509 CERTIFICATE":
		return b.Bytes, false
	case "TRUSTED CERTIFICATE":
		var cert asn1.RawValue
		settings, err := asn1.Unmarshal(b.Bytes, &cert)
		if err != nil {
			return b.Bytes, false
		}
		return cert.FullBytes, len(settings) > 0
	}
	return nil, false
}

// authorities reads caCertFile.
func (l *loader) authorities(spec Spec) (certs []*x509.Certificate) {
	const attribute = "caCertFile"
	for _, path := range l.expand(attribute, spec.CACertFile, hashedCert, "CERTIFICATE") {
		blocks, _ := l.blocks(attribute, path)
		for _, b := range blocks {
			der, restricted := certificateOf(b)
			var problem string
			switch c, err := x509.ParseCertificate(der); {
			case restricted:
				problem = "OpenSSL trust settings are not supported; remove them with \"openssl x509\""
			case err == nil:
				certs = append(certs, c)
			case der != nil:
				problem = err.Error()
			case b.Type == "X509 CRL":
				if spec.CRLFile != spec.CACertFile {
					problem = "it is a CRL; name it in crlFile"
				}
			case !strings.HasSuffix(b.Type, "PRIVATE KEY") && !strings.HasSuffix(b.Type, "PARAMETERS"):
				problem = "it is not a certificate"
			}
			if problem != "" {
				l.warn(attribute, fmt.Errorf("the block at line %d of %s is not used: %s", b.line, path, problem))
			}
		}
	}
	if certs == nil && !l.failed {
		l.fail(attribute, fmt.Errorf(noCertificate, spec.CACertFile))
	}
	return certs
}

const maxCRLs = 4096

// revocation reads crlFile, and warns about CAs whose certificates will be refused.
func (l *loader) revocation(spec Spec, authorities []*x509.Certificate) *revocation {
	const attribute = "crlFile"
	r := &revocation{allowMissing: spec.AllowMissingCRL, allowExpired: spec.AllowExpiredCRL}
	for _, path := range l.expand(attribute, spec.CRLFile, hashedCRL, "X509 CRL") {
		if data := l.read(attribute, path); data != nil {
			lists, err := parseCRLs(path, data)
			if err != nil {
				l.fail(attribute, err)
			}
			r.lists = append(r.lists, lists...)
		}
	}
	if len(r.lists) > maxCRLs {
		l.fail(attribute, fmt.Errorf("%s has more than %d CRLs; keep only the latest of each CA", spec.CRLFile, maxCRLs))
	}
	if !l.failed {
		for _, err := range r.audit(authorities, time.Now()) {
			l.warn(attribute, err)
		}
	}
	return r
}
