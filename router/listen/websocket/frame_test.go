package websocket

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/coder/websocket"
)

// masked returns a client's frame.
func masked(first byte, payload string) string {
	b, key := appendFrame(nil, 0, []byte(payload)), []byte{0x37, 0xfa, 0x21, 0x3d}
	b[0], b[1] = first, b[1]|maskBit
	b = append(b[:len(b)-len(payload)], key...)
	for i := range len(payload) {
		b = append(b, payload[i]^key[i%4])
	}
	return string(b)
}

type decoded struct {
	data, pings string
	code        websocket.StatusCode
}

func decodeInPieces(t *testing.T, input []byte, size int) (got decoded) {
	d := decoder{onPing: func(b []byte) { got.pings += string(b) + ";" }}
	var data []byte
	for b := range slices.Chunk(bytes.Clone(input), size) {
		data = append(data, b[:d.decode(b)]...)
	}
	if got.data = string(data); d.end != nil {
		if got.code = d.end.code; len(d.end.payload()) > maxControlPayload {
			t.Errorf("the close frame is too long: %q", d.end.reason)
		}
	}
	return got
}

var (
	long       = strings.Repeat("0123456", 10_000)
	invalid    = decoded{code: websocket.StatusProtocolError}
	frameCases = map[string]struct {
		input string
		want  decoded
	}{
		"RFC 6455 §5.7":      {"\x82\x85\x37\xfa\x21\x3d\x7f\x9f\x4d\x51\x58", decoded{data: "Hello"}},
		"16-bit length":      {masked(binary, long[:126]) + masked(binary, long[:125]), decoded{data: long[:126] + long[:125]}},
		"64-bit length":      {masked(binary, long), decoded{data: long}},
		"control in between": {masked(fragment, "a") + masked(ping, "p") + masked(more, "") + masked(0x8a, "q") + masked(0x80, "b") + masked(ping, ""), decoded{data: "ab", pings: "p;;"}},
		"data after close":   {masked(binary, "a") + masked(0x88, "\x03\xe8bye") + masked(binary, "b"), decoded{data: "a", code: 1000}},
		"empty close":        {masked(0x88, ""), decoded{code: 1005}},
		"private close code": {masked(0x88, "\x0f\xa0"), decoded{code: 4000}},
		"text":               {masked(0x81, "a") + masked(binary, "b"), decoded{code: 1003}},
		"unmasked":           {"\x82\x01a", invalid},
		"reserved bit":       {masked(0xc2, "a"), invalid},
		"data opcode":        {masked(0x83, "a"), invalid},
		"control opcode":     {masked(0x8b, "a"), invalid},
		"long ping":          {masked(ping, long[:126]), invalid},
		"fragmented ping":    {masked(0x09, ""), invalid},
		"stray continuation": {masked(0x80, "a"), invalid},
		"unfinished message": {masked(fragment, "") + masked(binary, "a"), invalid},
		"negative length":    {"\x82\xff\x80" + long[:20], invalid},
		"half a close code":  {masked(0x88, "\x03"), invalid},
		"reserved code":      {masked(0x88, "\x03\xed"), invalid},
		"reason not UTF-8":   {masked(0x88, "\x03\xe8\xff"), invalid},
	}
)

func TestDecoder(t *testing.T) {
	for name, test := range frameCases {
		for _, size := range []int{1, 2, 3, 7, 33, 1 << 20} {
			if got := decodeInPieces(t, []byte(test.input), size); got != test.want {
				t.Errorf("%s in pieces of %d: got %.40v, want %.40v", name, size, got, test.want)
			}
		}
	}
}

// How the input is split makes no difference.
// What one end sends, only the other end accepts.
func FuzzFrameDirections(f *testing.F) {
	for _, n := range []int{0, 1, 125, 126, 0xffff, 0x10000} {
		f.Add([]byte(long[:n]), byte(n))
	}
	f.Fuzz(func(t *testing.T, payload []byte, size byte) {
		for toClient, encode := range map[bool]func([]byte, byte, []byte) []byte{true: appendFrame, false: appendMaskedFrame} {
			frames := encode(encode(nil, opBinary, payload), opBinary, []byte("end"))
			right, wrong := decoder{client: toClient, onPing: func([]byte) {}}, decoder{client: !toClient}
			if wrong.decode(bytes.Clone(frames)) > 0 || wrong.end == nil {
				t.Error("the wrong end accepted a frame")
			}
			var got []byte
			for b := range slices.Chunk(frames, int(size)+1) {
				got = append(got, b[:right.decode(b)]...)
			}
			if string(got) != string(payload)+"end" {
				t.Errorf("to the client %v: got %.40q", toClient, got)
			}
			right.decode(bytes.Clone(payload)) // must not panic
		}
	})
}

func FuzzDecoder(f *testing.F) {
	for _, test := range frameCases {
		f.Add([]byte(test.input[:min(len(test.input), 300)]), byte(0))
	}
	f.Fuzz(func(t *testing.T, input []byte, size byte) {
		if whole, split := decodeInPieces(t, input, len(input)+1), decodeInPieces(t, input, int(size)+1); whole != split {
			t.Errorf("whole %v, split %v", whole, split)
		}
	})
}

// RFC 6455 §7.4 defines the close codes. An error names the end that has sent the frame.
func TestDecoder_CloseCodes(t *testing.T) {
	const closed, reserved = "closed the WebSocket with code", "sent an invalid WebSocket frame"
	for want, codes := range map[string][]uint16{
		closed:   {1002, 1003, 1007, 1014, 3000, 4999},
		reserved: {0, 999, 1004, 1005, 1006, 1015, 2999, 5000},
	} {
		for _, code := range codes {
			for client, peer := range map[bool]string{true: "the server ", false: "the client "} {
				d := decoder{client: client}
				d.handleClose([]byte{byte(code >> 8), byte(code)})
				d.fail("a later fault must not replace the first")
				if got := d.end.err.Error(); !strings.Contains(got, peer+want) || strings.Contains(got, "later") {
					t.Errorf("code %d: got %q, want %q", code, got, peer+want)
				}
			}
		}
	}
}
