package client

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	goamqp "github.com/Azure/go-amqp"
)

// A valid body that exceeds a limit of the decoder is not blamed on its sender, and the error names the limit.
func TestUndecodableNamesTheLimit(t *testing.T) {
	value := []byte{0x00, 0x53, 0x77}
	nested := func(levels int) []byte { // described values around a char, which go-amqp cannot decode
		return slices.Concat(value, bytes.Repeat([]byte{0x00, 0x53, 0xff}, levels), []byte{0x73, 0, 0, 0, 'a'})
	}
	if err := decoded(new(goamqp.Message), nested(60)).Undecodable(); err != nil {
		t.Errorf("60 levels: %v", err)
	}
	for want, payload := range map[string][]byte{
		"the limit of 64 levels": nested(70),
		"the limit is 65536":     slices.Concat(value, []byte{0xf0, 0, 0, 0, 5, 0, 1, 0, 1, 0x40}), // an array of 65537 nulls
	} {
		err := decoded(new(goamqp.Message), payload).Undecodable()
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "malformed") || strings.Contains(err.Error(), "sender") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
