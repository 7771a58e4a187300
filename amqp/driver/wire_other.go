//go:build !linux || portable

package driver

import "net"

// Poll returns c: event loops exist only on Linux, and not with the build tag portable.
func Poll(c net.Conn) net.Conn { return c }

func newWire(c net.Conn) wire { return newStreamWire(c) }

// kernelQueue is not implemented here, so writes are not paced.
func kernelQueue(net.Conn) sendQueue { return nil }

// hungUp is not known here. A peer from which little is read is believed to be there.
func hungUp(net.Conn) bool { return false }

// readable is not known either.
func readable(net.Conn) bool { return false }
