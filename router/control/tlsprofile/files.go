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

// expand returns path itself if it is not a directory, and otherwise the directory's entries that have hashed names. It
// warns about any other file there that has a certificate or CRL, as found by contents, which the hashed entries lack.
func (l *loader) expand(attribute, path string, hashed *regexp.Regexp, contents derReader) (paths []string) {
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
		case !hashed.MatchString(e.Name()):
			if err == nil && info.Mode().IsRegular() {
				others = append(others, name)
			}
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
		l.warnUnhashed(attribute, contents, paths, others)
	}
	return paths
}

// A derReader returns the certificates, or the CRLs, in the data of a PEM or DER file.
type derReader func(path string, data []byte) ([][]byte, error)

func certificatesIn(path string, data []byte) (list [][]byte, err error) {
	if certs, err := x509.ParseCertificates(data); err == nil {
		for _, c := range certs {
			list = append(list, c.Raw)
		}
		return list, nil
	}
	if parses(parseCRL(data)) {
		return nil, nil
	}
	blocks, err := parsePEM(path, data)
	for _, b := range blocks {
		if der, _ := certificateOf(b); der != nil {
			list = append(list, der)
		}
	}
	return list, err
}

func crlsIn(path string, data []byte) (list [][]byte, err error) {
	lists, err := parseCRLs(path, data)
	for _, l := range lists {
		list = append(list, l.Raw)
	}
	if errors.Is(err, errNoCRL) || parses(x509.ParseCertificates(data)) {
		return nil, nil
	}
	return list, err
}

// usualExtensions mark a file as meant to be used, even if it cannot be parsed.
var usualExtensions = []string{".pem", ".crt", ".cer", ".crl", ".der", ".p7b", ".p7c"}

func (l *loader) warnUnhashed(attribute string, contents derReader, hashed, others []string) {
	if others == nil {
		return
	}
	read := func(path string) ([][]byte, error) {
		data, err := files.Read(path, files.MaxPEM)
		if err != nil {
			return nil, err
		}
		return contents(path, data)
	}
	used := make(map[[sha256.Size]byte]bool)
	for _, path := range hashed {
		list, _ := read(path) // an error is reported when the file loads
		for _, der := range list {
			used[sha256.Sum256(der)] = true
		}
	}
	for _, path := range others {
		list, err := read(path)
		if (err != nil && slices.Contains(usualExtensions, strings.ToLower(filepath.Ext(path)))) ||
			slices.ContainsFunc(list, func(der []byte) bool { return !used[sha256.Sum256(der)] }) {
			l.warn(attribute, fmt.Errorf("%s has no hashed name and is not used; run \"openssl rehash\" on its directory, which needs each certificate or CRL as PEM in its own .pem file", path))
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
	text := []byte{}
	keys := 0
	for _, b := range blocks {
		if strings.HasSuffix(b.Type, "PRIVATE KEY") {
			keys++
			if keys == 2 {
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
// have trust settings, too.
func certificateOf(b pemBlock) (der, settings []byte) {
	switch b.Type {
	case "CERTIFICATE", "X509 CERTIFICATE":
		return b.Bytes, nil
	case "TRUSTED CERTIFICATE":
		var cert asn1.RawValue
		settings, err := asn1.Unmarshal(b.Bytes, &cert)
		if err != nil {
			return b.Bytes, nil
		}
		return cert.FullBytes, settings
	}
	return nil, nil
}

// authorities reads caCertFile.
func (l *loader) authorities(spec Spec) (certs []*x509.Certificate) {
	const attribute = "caCertFile"
	for _, path := range l.expand(attribute, spec.CACertFile, hashedCert, certificatesIn) {
		blocks, _ := l.blocks(attribute, path)
		for _, b := range blocks {
			der, settings := certificateOf(b)
			var problem string
			switch c, err := x509.ParseCertificate(der); {
			case err == nil:
				certs = append(certs, c)
				if err := l.levels.add(c, settings); err != nil {
					problem = err.Error()
				}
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
	for _, path := range l.expand(attribute, spec.CRLFile, hashedCRL, crlsIn) {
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
