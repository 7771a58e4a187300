package driver

import (
	"bytes"
	"crypto/tls"
	"net"
	"reflect"

	"sluice/buffers"
)

// crypto/tls grows a connection's input buffer to its largest record, up to 32 KiB, and has no way to shrink it. That is
// twice the memory of the rest of an idle connection. Reserving it would lock out most clients with small messages, and
// ignoring it would let clients with large messages exceed the memory limit. So the reader inspects the buffer by
// reflection: it charges the real size, and drops an empty buffer when there are many connections. It never reads or reuses
// the bytes.

// smallTLSInput is the approximate size of the buffer after a handshake. The footprint of every connection includes it.
const smallTLSInput = 2 << 10

// A tlsInput is the input buffer of one TLS layer. It belongs to the reader.
type tlsInput struct {
	buffer  *bytes.Buffer
	charged int
}

// tlsInputs returns the input buffers of all TLS layers of c. With a Go release that stores its input differently it
// returns none, and the buffers count only when the heap is measured.
func tlsInputs(c net.Conn) (list []tlsInput) {
	for t, ok := layer[*tls.Conn](c); ok; t, ok = layer[*tls.Conn](t.NetConn()) {
		field := reflect.ValueOf(t).Elem().FieldByName("rawInput")
		if field.IsValid() && field.Type() == reflect.TypeFor[bytes.Buffer]() {
			list = append(list, tlsInput{buffer: (*bytes.Buffer)(field.Addr().UnsafePointer())})
		}
	}
	return list
}

// trim drops a large empty buffer of a client if the pool is crowded, and updates the footprint of h. It is called between
// reads, when the layer has used all its input.
func (t *tlsInput) trim(h *buffers.Holder) {
	spare := t.buffer.Len() == 0 && t.buffer.Cap() > smallTLSInput
	if spare && !h.Router() && h.Pool().Crowded() { // until then, all buffers fit into a quarter of the limit
		*t.buffer = bytes.Buffer{}
	}
	if size := max(t.buffer.Cap()-smallTLSInput, 0); size != t.charged {
		h.AddFootprint(int64(size - t.charged))
		t.charged = size
	}
}
