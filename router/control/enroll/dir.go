package enroll

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"sluice/router/control/enroll/internal/testhook"
	"sluice/router/control/files"
	"sluice/router/control/internal/meshdir"
	"sluice/router/control/tlsprofile"
)

// A Dir is the directory that holds a site's files. Writers lock it.
type Dir string

// The files of a Dir.
const (
	CAFile       = "ca.pem"
	CertFile     = "site.pem"
	KeyFile      = meshdir.KeyFile
	CRLFile      = "crl.pem"
	ConfigFile   = "sluice.conf"    // written last by init and join
	PasswordFile = "proxy-password" // only with a proxy that needs one

	versionFile  = meshdir.VersionFile // written first
	caKeyFile    = "ca.key"            // only at the CA's site
	registryFile = "sites.json"        // only at the CA's site
	nextKeyFile  = "ca-next.key"       // only at the CA's site, during a rotation
	nextCertFile = "site-next.pem"     // during a rotation
	stagedFile   = "ca-incoming.json"  // while the CA moves to this site
)

const (
	formatVersion = 1
	fileMode      = 0o600

	pemCert = "CERTIFICATE"
	pemKey  = "PRIVATE KEY"
	pemCRL  = "X509 CRL"
)

var (
	// siteFiles are the files of a Dir besides versionFile.
	siteFiles = []string{ConfigFile, CAFile, CertFile, KeyFile, CRLFile, PasswordFile, caKeyFile, registryFile, nextKeyFile, nextCertFile, stagedFile, documentFile,
		ListenerFile, ClientCertFile, ClientKeyFile, KeyStoreFile, TrustStoreFile, clientFile, requiredFile}
	// temporary matches the name that package files gives a file while writing it.
	temporary = regexp.MustCompile(`^\.(.+)\.\d+$`)
)

type versioned struct {
	Version int `json:"version"`
}

// marker is the content of versionFile.
type marker struct {
	versioned
	TokenDigest string `json:"tokenDigest,omitempty"`
}

// Path returns the path of a file in d.
func (d Dir) Path(name string) string { return filepath.Join(string(d), name) }

// Has reports whether a file may exist.
func (d Dir) Has(name string) bool {
	_, err := os.Lstat(d.Path(name))
	return !errors.Is(err, fs.ErrNotExist)
}

// Certificate returns the site's certificate.
func (d Dir) Certificate() (*x509.Certificate, error) {
	if err := d.checkVersion(); err != nil {
		return nil, err
	}
	return d.readCert(CertFile)
}

func (d Dir) checkVersion() error {
	if err := files.CheckFolder(string(d)); err != nil {
		return err
	}
	if !d.Has(versionFile) {
		return fmt.Errorf("%s has no %s; use the directory that \"sluice mesh init\" or \"sluice mesh join\" created", files.Whole(string(d)), versionFile)
	}
	return d.readJSON(versionFile, new(marker))
}

// claim creates and locks d. Files in it must be from an earlier init or join, which is then resumed.
func (d Dir) claim() (unlock func(), err error) {
	if err := files.MkdirPrivate(string(d)); err != nil {
		return nil, err
	}
	if unlock, err = files.Lock(string(d)); err != nil {
		return nil, err
	}
	if err := d.mark(); err != nil {
		unlock()
		return nil, err
	}
	d.removeTemporaries()
	return unlock, nil
}

// removeTemporaries deletes the temporary files that a killed writer has left, which may contain a key or password.
func (d Dir) removeTemporaries() {
	entries, _ := os.ReadDir(string(d))
	for _, e := range entries {
		if m := temporary.FindStringSubmatch(e.Name()); m != nil && (m[1] == versionFile || slices.Contains(siteFiles, m[1])) {
			_ = os.Remove(d.Path(e.Name())) // a leftover file does not block later writes
		}
	}
}

func (d Dir) mark() error {
	if d.Has(versionFile) {
		return d.checkVersion()
	}
	for _, name := range siteFiles {
		if d.Has(name) {
			return d.occupied(name)
		}
	}
	return d.create(versionFile, encodeJSON(versioned{formatVersion}))
}

func (d Dir) occupied(name string) error {
	return fmt.Errorf("%s exists already and will not be overwritten; use --dir with another directory", d.Path(name))
}

func (d Dir) write(name string, change func(path string) error) error {
	if hook := testhook.BeforeWrite.Load(); hook != nil {
		if err := (*hook)(string(d)); err != nil {
			return err
		}
	}
	return change(d.Path(name))
}

// create writes a file unless it exists already.
func (d Dir) create(name string, data []byte) error {
	if d.Has(name) {
		return nil
	}
	return d.write(name, func(path string) error { return files.Create(path, data, fileMode) })
}

func (d Dir) replace(name string, data []byte) error {
	if !d.Has(name) {
		return d.create(name, data)
	}
	return d.write(name, func(path string) error { return files.Replace(path, data, fileMode) })
}

// readBlocks returns the PEM blocks of a file, as far as they can be read.
func (d Dir) readBlocks(name string) (blocks []*pem.Block) {
	text, _ := files.ReadText(d.Path(name), files.MaxPEM)
	for b, rest := pem.Decode([]byte(text)); b != nil; b, rest = pem.Decode(rest) {
		blocks = append(blocks, b)
	}
	return blocks
}

// ensure replaces a file of PEM blocks unless it contains exactly these blocks. Comments and different line endings are
// ignored.
func (d Dir) ensure(name string, blocks []byte) error {
	var stored []byte
	for _, b := range d.readBlocks(name) {
		stored = append(stored, encodePEM(b.Type, b.Bytes)...)
	}
	if bytes.Equal(stored, blocks) {
		return nil
	}
	return d.replace(name, blocks)
}

func (d Dir) remove(names ...string) error {
	for _, name := range names {
		if !d.Has(name) {
			continue
		}
		if err := d.write(name, os.Remove); err != nil {
			return err
		}
	}
	return nil
}

func encodeJSON(v any) []byte {
	data, _ := json.MarshalIndent(v, "", "  ") // cannot fail for this package's types
	return append(data, '\n')
}

func encodePEM(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

func (d Dir) damaged(name string, err error) error {
	return fmt.Errorf("%s is damaged (%w); correct it, or restore it from a backup", d.Path(name), err)
}

func (d Dir) readJSON(name string, v any) error {
	text, err := files.ReadText(d.Path(name), files.MaxPEM)
	if err != nil {
		return err
	}
	var head versioned
	if err := json.Unmarshal([]byte(text), &head); err != nil {
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
			err = fmt.Errorf("line %d: %w", 1+strings.Count(text[:syntax.Offset], "\n"), err)
		}
		return d.damaged(name, err)
	}
	if head.Version != formatVersion {
		return fmt.Errorf("%s has format version %d, but this sluice reads version %d; use the sluice that wrote it", d.Path(name), head.Version, formatVersion)
	}
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields() // the next write would drop them
	if err := decoder.Decode(v); err != nil {
		return d.damaged(name, err)
	}
	return nil
}

func readPEM[T any](d Dir, name, kind string, parse func([]byte) (T, error)) (v T, err error) {
	der, err := tlsprofile.ReadBlock(d.Path(name), kind)
	if err != nil {
		return v, err
	}
	if v, err = parse(der); err != nil {
		err = d.damaged(name, err)
	}
	return v, err
}

func (d Dir) readCert(name string) (*x509.Certificate, error) {
	return readPEM(d, name, pemCert, x509.ParseCertificate)
}

func (d Dir) readCRL(ca *x509.Certificate) (*crl, error) {
	return readPEM(d, CRLFile, pemCRL, func(der []byte) (*crl, error) { return parseCRL(der, ca) })
}

func (d Dir) readKey(name string) (crypto.Signer, error) {
	return readPEM(d, name, pemKey, func(der []byte) (crypto.Signer, error) {
		key, _ := x509.ParsePKCS8PrivateKey(der)
		if key, ok := key.(*ecdsa.PrivateKey); ok {
			return key, nil
		}
		return nil, errors.New("not an ECDSA key")
	})
}

// ensureKey returns the key in a file, which it creates if necessary.
func (d Dir) ensureKey(name string) (crypto.Signer, error) {
	if d.Has(name) {
		return d.readKey(name)
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	return key, d.create(name, encodeKey(key))
}

func encodeKey(key crypto.Signer) []byte {
	der, _ := x509.MarshalPKCS8PrivateKey(key) // cannot fail for the keys that this package reads and makes
	return encodePEM(pemKey, der)
}
