package frames

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

	"sluice/amqp"
)

// The fast decoders agree with the slow ones on every body that differs in one byte from a valid one, or is cut short.
func TestFastDecode_Neighbours(t *testing.T) {
	for _, valid := range []string{
		"00 53 14 c0 10 06 52 01 70 00 00 01 00 a0 01 07 43 56 01 56 00",
		"00 53 14 d0 00 00 00 0b 00 00 00 03 43 52 01 a0 02 07 08",
		"00 53 15 c0 0c 05 56 01 52 01 52 02 41 00 53 24 45",
		"00 53 13 c0 10 0a 43 52 01 43 52 02 43 43 52 03 40 56 01 56 00",
	} {
		body := hx(valid)
		if !checkFastDecode(t, body) {
			t.Errorf("%s takes the slow path", valid)
		}
		for at := range body {
			checkFastDecode(t, slices.Clip(body[:at]))
			for b := range 256 {
				changed := slices.Clip(bytes.Clone(body))
				changed[at] = byte(b)
				checkFastDecode(t, changed)
			}
		}
	}
}

// checkFastDecode reports whether a fast decoder accepts body, and checks that the slow one then finds the same.
func checkFastDecode(t *testing.T, body []byte) (accepted bool) {
	t.Helper()
	var transfer Transfer
	var disposition Disposition
	var flow Flow
	var fast any
	var slow interface{ decodeSlow([]byte) ([]byte, error) }
	payload, isTransfer := transfer.decodeFast(body)
	switch {
	case isTransfer:
		fast, slow = &transfer, new(Transfer)
	case disposition.decodeFast(body):
		fast, slow = &disposition, new(Disposition)
	case flow.decodeFast(body):
		fast, slow = &flow, new(Flow)
	default:
		return false
	}
	if rest, err := slow.decodeSlow(body); err != nil || !bytes.Equal(rest, payload) || !reflect.DeepEqual(fast, slow) {
		t.Errorf("% x: fast %+v; slow %+v, %v", body, fast, slow, err)
	}
	return true
}

func TestAttach_IdentifyNeedsThreeFields(t *testing.T) {
	for body, want := range map[string]bool{
		"00 53 12 c0 07 03 a1 01 61 52 07 41":    true,
		"00 53 12 c0 07 03 a1 01 61 52 07 41 40": false,
		"00 53 12 c0 07 03 a1 01 61 52 07 40":    false,
		"00 53 12 c0 06 03 a1 01 61 40 41":       false,
		"00 53 12 c0 05 03 40 52 07 41":          false,
		"00 53 13 c0 07 03 a1 01 61 52 07 41":    false,
	} {
		var a Attach
		if got := a.Identify(hx(body)); got != want || got && (a.Name != "a" || a.Handle != 7 || !bool(a.Role)) {
			t.Errorf("%s: got %v, %+v", body, got, a)
		}
	}
}

func TestFormat_QuotesUnusualSymbols(t *testing.T) {
	for s, quoted := range map[amqp.Symbol]bool{"a:b~": false, "": true, "a b": true, "\x7f": true, `a"`: true, "a,": true, "[": true, "]": true} {
		var l line
		if l.name(s); bytes.HasPrefix(l.b, []byte(`"`)) != quoted || !quoted && string(l.b) != string(s) {
			t.Errorf("%q: got %s", s, l.b)
		}
	}
}
