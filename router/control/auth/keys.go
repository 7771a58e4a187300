package auth

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"sluice/amqp/sasl"
)

const (
	saltSize      = 16     // bytes
	minIterations = 4096   // RFC 7677 §4; also what Cyrus SASL takes for the users of a sasldb
	newIterations = 15_000 // of new keys: some milliseconds of the client's CPU at each login
)

// maxIterations is the most that a users file may ask for: a second or two of CPU.
const maxIterations = 2_000_000

// keyMechanisms are those that new keys are for.
var keyMechanisms = []string{"SCRAM-SHA-256", "SCRAM-SHA-512"}

// importMechanisms are those that the users of a sasldb can go on with.
var importMechanisms = append(keyMechanisms, "SCRAM-SHA-1")

// newKeys returns the proof of a password, as a users file has it.
func newKeys(password string, mechanisms []string) (string, error) {
	var words []string
	for _, mechanism := range mechanisms {
		salt := make([]byte, saltSize)
		rand.Read(salt) // never fails
		k, err := sasl.MakeScramKeys(mechanism, password, string(salt), newIterations)
		if err != nil {
			return "", err
		}
		words = append(words, formatKeys(mechanism, k))
	}
	return strings.Join(words, " "), nil
}

// formatKeys writes keys as RFC 5803 §2 does.
func formatKeys(mechanism string, k sasl.ScramKeys) string {
	b64 := base64.StdEncoding.EncodeToString
	return fmt.Sprintf("%s$%d:%s$%s:%s", mechanism, k.Iterations, b64([]byte(k.Salt)), b64(k.Stored), b64(k.Server))
}

// scramSizes are the sizes of keys in bytes.
var scramSizes = map[string]int{"SCRAM-SHA-1": 20, "SCRAM-SHA-256": 32, "SCRAM-SHA-512": 64}

func parseKeys(word string) (mechanism string, k sasl.ScramKeys, err error) {
	parts := strings.FieldsFunc(word, func(c rune) bool { return c == '$' || c == ':' })
	size := scramSizes[parts[0]]
	if size == 0 && strings.HasPrefix(word, parts[0]+"$") {
		return "", k, fmt.Errorf("must have a key for SCRAM-SHA-1, SCRAM-SHA-256 or SCRAM-SHA-512, but has one for %.32q", parts[0])
	}
	if size == 0 { // it may be a password
		return "", k, errors.New("must have a key for SCRAM-SHA-1, SCRAM-SHA-256 or SCRAM-SHA-512")
	}
	wrong := fmt.Errorf("has a key for %s that is damaged, or does not have the form of RFC 5803", parts[0])
	if len(parts) != 5 {
		return "", k, wrong
	}
	if k.Iterations, err = strconv.Atoi(parts[1]); err != nil || k.Iterations < 1 {
		return "", k, wrong
	}
	if k.Iterations < minIterations || k.Iterations > maxIterations {
		return "", k, fmt.Errorf("has a key for %s that must have %d to %d iterations, but has %d", parts[0], minIterations, maxIterations, k.Iterations)
	}
	salt, err1 := base64.StdEncoding.DecodeString(parts[2])
	stored, err2 := base64.StdEncoding.DecodeString(parts[3])
	server, err3 := base64.StdEncoding.DecodeString(parts[4])
	if err1 != nil || err2 != nil || err3 != nil || len(salt) == 0 || len(stored) != size || len(server) != size {
		return "", k, wrong
	}
	k.Salt, k.Stored, k.Server = string(salt), stored, server
	return parts[0], k, nil
}
