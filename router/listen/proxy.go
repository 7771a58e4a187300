package listen

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"syscall"
)

// Load balancers say in front of all else who has connected to them: the PROXY protocol, in its
// versions 1 (a line of text) and 2 (binary).

// A forwarded connection has come over a load balancer.
type forwarded struct {
	net.Conn
	from net.Addr
}

var _ interface {
	CloseWrite() error
	NetConn() net.Conn
	syscall.Conn
} = (*forwarded)(nil)

// RemoteAddr is that of the client, and not of the load balancer.
func (f *forwarded) RemoteAddr() net.Addr { return f.from }

// NetConn returns the socket.
func (f *forwarded) NetConn() net.Conn { return f.Conn }

// SyscallConn lets the driver use the socket.
func (f *forwarded) SyscallConn() (syscall.RawConn, error) {
	if c, ok := f.Conn.(syscall.Conn); ok {
		return c.SyscallConn()
	}
	return nil, errors.ErrUnsupported
}

// CloseWrite lets the driver say that nothing more comes.
func (f *forwarded) CloseWrite() error {
	if c, ok := f.Conn.(interface{ CloseWrite() error }); ok {
		return c.CloseWrite()
	}
	return nil
}

// Forwarded tells whether a connection has come over a load balancer, whose word for the address of
// the client is all there is.
func Forwarded(c net.Conn) bool {
	for c != nil {
		if _, is := c.(*forwarded); is {
			return true
		}
		inner, ok := c.(interface{ NetConn() net.Conn })
		if !ok {
			return false
		}
		c = inner.NetConn()
	}
	return false
}

const (
	signature1 = "PROXY "
	signature2 = "\r\n\r\n\x00\r\nQUIT\n"
	longest1   = 107  // bytes of a line of version 1
	longest2   = 4096 // bytes behind the first 16 of version 2
)

// A proxyError says what is wrong with a header of the PROXY protocol.
type proxyError string

func (e proxyError) Error() string { return string(e) }

const (
	errNoProxy    proxyError = "no PROXY protocol header came from this address; turn the PROXY protocol on at the load balancer, or remove the address from proxyProtocolFrom"
	errLongHeader proxyError = "the PROXY protocol header is too long"
)

// readProxy reads the header of the PROXY protocol, and no byte more. It returns the address of the
// client; nil if the load balancer itself has connected, to see whether the router is well. It does not wait for more than it
// needs to see that there is no header: clients wait for an answer after eight bytes.
func readProxy(r io.Reader) (from net.Addr, err error) {
	b := make([]byte, 0, 16+longest2)
	for len(b) < len(signature2) {
		n, err := r.Read(b[len(b):len(signature2)])
		b = b[:len(b)+n]
		switch {
		case !begins(b, signature1) && !begins(b, signature2):
			return nil, errNoProxy
		case err != nil && len(b) < len(signature2):
			return nil, err
		}
	}
	if begins(b, signature1) {
		for !bytes.HasSuffix(b, []byte("\r\n")) {
			if len(b) >= longest1 {
				return nil, errLongHeader
			}
			b = b[:len(b)+1]
			if _, err := io.ReadFull(r, b[len(b)-1:]); err != nil {
				return nil, err
			}
		}
		return proxy1(string(b[:len(b)-2]))
	}
	b = b[:16]
	if _, err := io.ReadFull(r, b[len(signature2):]); err != nil {
		return nil, err
	}
	n := int(binary.BigEndian.Uint16(b[14:]))
	if n > longest2 {
		return nil, errLongHeader
	}
	b = b[:16+n]
	if _, err := io.ReadFull(r, b[16:]); err != nil {
		return nil, err
	}
	return proxy2(b[12], b[13], b[16:])
}

// begins tells whether b begins with a signature, or is the beginning of it.
func begins(b []byte, signature string) bool {
	n := min(len(b), len(signature))
	return string(b[:n]) == signature[:n]
}

func proxy1(line string) (net.Addr, error) {
	f := strings.Split(line, " ")
	if len(f) > 1 && f[1] == "UNKNOWN" {
		return nil, nil
	}
	if len(f) != 6 || f[1] != "TCP4" && f[1] != "TCP6" {
		return nil, proxyError(fmt.Sprintf("the PROXY protocol header %q is malformed", line))
	}
	ip, err := netip.ParseAddr(f[2])
	port, err2 := strconv.ParseUint(f[4], 10, 16)
	if err != nil || err2 != nil || ip.Is4() != (f[1] == "TCP4") {
		return nil, proxyError(fmt.Sprintf("the PROXY protocol header %q has an address or port that is not valid for %s", line, f[1]))
	}
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(ip, uint16(port))), nil
}

func proxy2(versionAndCommand, family byte, b []byte) (net.Addr, error) {
	const local, proxied = 0x20, 0x21
	size := map[byte]int{0x11: 4, 0x21: 16}[family] // of an address, for TCP
	switch {
	case versionAndCommand == local:
		return nil, nil
	case versionAndCommand != proxied:
		return nil, proxyError(fmt.Sprintf("the PROXY protocol header has the unknown version and command 0x%x", versionAndCommand))
	case size == 0 || len(b) < 2*size+4:
		return nil, proxyError("the PROXY protocol header has no IPv4 or IPv6 address")
	}
	ip, _ := netip.AddrFromSlice(b[:size])
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(ip, binary.BigEndian.Uint16(b[2*size:]))), nil
}
