package auth

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
)

var zeroKey = base64.StdEncoding.EncodeToString(make([]byte, 32))

func bcryptOfCost(cost int) string { return fmt.Sprintf("$2a$%02d$%s", cost, strings.Repeat("a", 53)) }

func scramWord(iterations int, salt, stored, server string) string {
	return fmt.Sprintf("SCRAM-SHA-256$%d:%s$%s:%s", iterations, salt, stored, server)
}

func TestDamagedLinesOfAUsersFile(t *testing.T) {
	for text, want := range map[string]string{
		"ann:" + scramWord(4096, "c2FsdA==", zeroKey, zeroKey):     "<nil>",
		"ann:" + scramWord(4096, "c2FsdA==!", zeroKey, zeroKey):    "damaged",
		"ann:" + scramWord(4096, "c2FsdA==", zeroKey+"!", zeroKey): "damaged",
		"ann:" + scramWord(4096, "c2FsdA==", zeroKey, zeroKey+"!"): "damaged",
		"ann:" + scramWord(4096, "c2FsdA==", zeroKey, "c2FsdA=="):  "damaged",
		"ann:" + scramWord(4095, "c2FsdA==", zeroKey, zeroKey):     "but has 4095",
		"ann:" + bcryptOfCost(5) + " " + bcryptOfCost(5):           "must have the password as",
		"ann:{plain}a\nann:{plain}b":                               "twice",
	} {
		if _, err := parseUsers("users", text); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

// The login of an unknown user is made to cost as much as that of a known one.
func TestTypicalCostOfAUsersFile(t *testing.T) {
	var text string
	for i, iterations := range []int{9000, 9000, 8000, 8000, 7000, 7000, 6000, 6000, 5000} {
		text += fmt.Sprintf("s%d:%s\nb%d:%s\n", i, scramWord(iterations, "c2FsdA==", zeroKey, zeroKey), i, bcryptOfCost(4+i))
	}
	c, err := parseUsers("users", text)
	if err != nil {
		t.Fatal(err)
	}
	const mechanism = "SCRAM-SHA-256"
	if c.common[mechanism] != 6000 || c.iterations[mechanism] != 9000 || c.count[mechanism] != 9 || string(c.hash) != bcryptOfCost(12) {
		t.Errorf("common iterations %v, most iterations %v, users %v, hash %s", c.common, c.iterations, c.count, c.hash)
	}
}
