package tlsprofile

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"sluice/router/control/files"
)

// A pemBlock is a PEM block and the line on which it begins.
type pemBlock struct {
	*pem.Block
	line int
}

// pemMarker also matches a marker whose dashes were lost or replaced by a word processor.
var pemMarker = regexp.MustCompile(`\p{Pd} ?(BEGIN|END) [A-Z0-9 ]*(CERTIFICATE|KEY|CRL)`)

// parsePEM returns the blocks of a file. Text between blocks is commentary (RFC 7468), but a damaged
// block is an error; encoding/pem would skip it. Errors name the file and never quote it.
func parsePEM(path string, data []byte) ([]pemBlock, error) {
	if format, command := binaryFormat(data); format != "" {
		return nil, wrongFormat(path, format, command)
	}
	if bytes.HasSuffix(data, []byte("--\n\x00")) { // written as a C string
		data = data[:len(data)-1]
	}
	text, err := files.Decode(path, data)
	if err != nil {
		return nil, err
	}
	var s pemScanner
	for line := range strings.Lines(text) {
		if err = s.scan(line); err != nil {
			break
		}
	}
	if err != nil || s.start != 0 {
		return nil, fmt.Errorf("%s has a damaged or incomplete PEM block at line %d; restore or remove it", path, cmp.Or(s.start, s.line))
	}
	for _, b := range s.blocks {
		if b.Type == "PKCS7" {
			return nil, wrongFormat(path, "a PKCS#7 bundle", "openssl pkcs7 -print_certs")
		}
	}
	return s.blocks, nil
}

// ReadBlock returns the content of a PEM file's first block of a type.
func ReadBlock(path, blockType string) ([]byte, error) {
	data, err := files.Read(path, files.MaxPEM)
	if err != nil {
		return nil, err
	}
	blocks, err := parsePEM(path, data)
	for _, b := range blocks {
		if b.Type == blockType {
			return b.Bytes, nil
		}
	}
	return nil, cmp.Or(err, fmt.Errorf("%s has no PEM block %q; restore it", path, blockType))
}

type pemScanner struct {
	blocks []pemBlock
	line   int
	start  int // line of the open block; 0 between blocks
	open   []byte
}

var errDamagedPEM = errors.New("damaged PEM block")

func (s *pemScanner) scan(line string) error {
	s.line++
	line = strings.TrimSpace(strings.Map(plainSpace, line))
	if s.start != 0 && strings.HasPrefix(line, "-----END ") {
		var next string
		if i := strings.Index(line, "-----BEGIN "); i >= 0 { // concatenated without a final newline
			line, next = line[:i], line[i:]
		}
		block, _ := pem.Decode(append(s.open, line...))
		if block == nil {
			return errDamagedPEM
		}
		s.blocks = append(s.blocks, pemBlock{block, s.start})
		s.start = 0
		line = next
	}
	begins := strings.HasPrefix(line, "-----BEGIN ")
	switch {
	case line == "":
		return nil
	case s.start == 0 && begins:
		s.start = s.line
		s.open = s.open[:0]
	case begins || (s.start == 0 && line[0] != '#' && pemMarker.MatchString(line)):
		return errDamagedPEM
	case s.start == 0:
		return nil
	}
	s.open = append(append(s.open, line...), '\n')
	return nil
}

func plainSpace(c rune) rune {
	if files.IsSpace(c) {
		return ' '
	}
	return c
}

func wrongFormat(path, format, command string) error {
	return fmt.Errorf("%s is %s, which is not supported; convert it to PEM with \"%s -in FILE -out NEW.pem\"", path, format, command)
}

// binaryFormat recognizes the usual alternatives to PEM, and returns the command that converts them.
func binaryFormat(data []byte) (format, command string) {
	const pkcs7OID = "\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07"
	const pkcs5OID = "\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x05"
	head := string(data[:min(len(data), 32)])
	switch {
	case strings.HasPrefix(head, "\xfe\xed\xfe\xed"), strings.HasPrefix(head, "\xce\xce\xce\xce"):
		return "a Java keystore", "keytool -importkeystore -srckeystore OLD -destkeystore FILE -deststoretype pkcs12 && openssl pkcs12 -nodes"
	case !strings.HasPrefix(head, "\x30"): // SEQUENCE
	case strings.Contains(head, "\x02\x01\x03\x30") && strings.Contains(head, pkcs7OID):
		return "a PKCS#12 file", "openssl pkcs12 -nodes"
	case strings.Contains(head, pkcs7OID):
		return "a PKCS#7 bundle", "openssl pkcs7 -inform DER -print_certs"
	case parses(x509.ParseCertificates(data)):
		return "a DER certificate", "openssl x509 -inform DER"
	case strings.Contains(head, pkcs5OID), parses(x509.ParsePKCS8PrivateKey(data)), parses(x509.ParsePKCS1PrivateKey(data)), parses(x509.ParseECPrivateKey(data)):
		return "a DER private key", "openssl pkey -inform DER"
	}
	return "", ""
}

func parses[T any](_ T, err error) bool { return err == nil }
