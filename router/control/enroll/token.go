package enroll

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
	"strings"
)

const (
	tokenPrefix = "sluice1."
	maxToken    = 4096
)

// A Token is an invitation. Its text is tokenPrefix and, in base64url, the pin, the secret,
// "NAME ROLE ADDRESS" and a CRC-32 that detects copying mistakes. The CA records when it expires.
type Token struct {
	Name, Role string
	Via        Address // a site that is in the mesh already

	pin    [sha256.Size]byte // of the CA's certificate
	secret [16]byte
}

func (t Token) payload() []byte {
	return slices.Concat(t.pin[:], t.secret[:], []byte(t.Name+" "+t.Role+" "+t.Via.String()))
}

// Encode returns the token's text, which is a secret.
func (t Token) Encode() string {
	b := t.payload()
	return tokenPrefix + base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b)))
}

// key returns the HMAC key of the token. It depends on every field, so an altered token does not produce a valid proof.
func (t Token) key() []byte {
	sum := sha256.Sum256(t.payload())
	return sum[:]
}

func proof(key, csr []byte) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write(csr)
	return mac.Sum(nil)
}

var errDamagedToken = errors.New("the token is incomplete or has been altered; copy it again from the output of \"sluice mesh invite\"")

// decodeToken decodes the text that follows tokenPrefix, which must have no other characters.
func decodeToken(text string) (t Token, err error) {
	b, err := base64.RawURLEncoding.Strict().DecodeString(text)
	end := len(b) - crc32.Size
	if err != nil || end < len(t.pin)+len(t.secret) || crc32.ChecksumIEEE(b[:end]) != binary.BigEndian.Uint32(b[end:]) {
		return Token{}, errDamagedToken
	}
	b = b[copy(t.pin[:], b):end]
	fields := strings.Split(string(b[copy(t.secret[:], b):]), " ")
	if len(fields) != 3 {
		return Token{}, errDamagedToken
	}
	t.Name = fields[0]
	t.Role = fields[1]
	if t.Via, err = ParseAddress(fields[2]); err != nil || checkName(t.Name) != nil || !validInvitee(t.Role) {
		return Token{}, errDamagedToken
	}
	return t, nil
}
