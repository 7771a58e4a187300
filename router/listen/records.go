package listen

import (
	"encoding/binary"
	"net"
	"time"
)

// A recordConn lies below crypto/tls, and ends its reads at record boundaries. The input buffer of crypto/tls never
// shrinks, and would otherwise grow to several records.
type recordConn struct {
	prefixed
	// established is set after the handshake. Until then reads are not cut: closing a socket with unread input resets
	// it, and the peer may miss the alert.
	established bool

	header [5]byte // type, version and length
	have   int     // bytes of header
	left   int     // bytes of the body that are still to come
}

var _ interface {
	CloseWrite() error
	NetConn() net.Conn
	HandshakeStart() time.Time // for package web
} = (*recordConn)(nil)

func (c *recordConn) Read(b []byte) (int, error) {
	if c.established {
		b = b[:min(len(b), c.wanted())]
	}
	n, err := c.prefixed.Read(b)
	c.advance(b[:n])
	return n, err
}

// wanted is the number of bytes up to the end of the current header or body.
func (c *recordConn) wanted() int {
	if c.left > 0 {
		return c.left
	}
	return len(c.header) - c.have
}

// advance follows the records in b.
func (c *recordConn) advance(b []byte) {
	for len(b) > 0 {
		n := min(len(b), c.wanted())
		if c.left > 0 {
			c.left -= n
		} else {
			c.have += copy(c.header[c.have:], b)
		}
		if c.have == len(c.header) {
			c.have, c.left = 0, int(binary.BigEndian.Uint16(c.header[3:]))
		}
		b = b[n:]
	}
}
