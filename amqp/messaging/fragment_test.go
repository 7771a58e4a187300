package messaging

import (
	"slices"
	"testing"

	"sluice/amqp/encoding"
)

// Wherever a message breaks off, and however it was divided into frames, its fragment ends within a value.
func TestFragment_NeverDecodes(t *testing.T) {
	message, err := (&Message{Header: &Header{Durable: true}, Properties: &Properties{To: "q"}}).Append(nil)
	if err != nil {
		t.Fatal(err)
	}
	message = append(message, "\x00\x53\x75\xa0\x05first\x00\x53\x75\xb0\x00\x00\x00\x06second\x00\x53\x75\xa0\x00\x00\x53\x78\xc1\x01\x00"...)
	for end := range len(message) + 1 {
		for _, frame := range []int{1, 2, 7, 100} {
			var f Fragment
			for part := range slices.Chunk(message[:end], frame) {
				f.Write(part)
			}
			got := slices.Concat(message[:end], f.AbortPayload())
			at := 0
			for at >= 0 && at < len(got) {
				at = encoding.ValueEnd(got, at, len(got))
			}
			if at >= 0 {
				t.Errorf("after %d bytes in frames of %d, the fragment %q can be decoded", end, frame, got)
			}
		}
	}
}
