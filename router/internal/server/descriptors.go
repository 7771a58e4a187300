package server

import (
	"net"
	"syscall"

	"sluice/amqp"
	"sluice/router/control/measure"
)

// reservedDescriptors is the number of file descriptors that are kept free of clients, for routers, brokers, management and
// files.
const reservedDescriptors = 128

var errNoDescriptors = amqp.Errorf(amqp.CondResourceLimitExceeded, "the router has too many open files")

// usesReservedDescriptor reports whether the socket below c has one of the highest descriptors that the process may
// use. The system assigns the lowest free number, so nothing has to be counted.
func usesReservedDescriptor(c net.Conn) (reserved bool) {
	switch c := c.(type) {
	case syscall.Conn:
		raw, err := c.SyscallConn()
		if err != nil {
			return false
		}
		limit := descriptorLimit()
		_ = raw.Control(func(fd uintptr) { reserved = uint64(fd) >= limit-min(reservedDescriptors, limit/2) })
	case interface{ NetConn() net.Conn }:
		return usesReservedDescriptor(c.NetConn())
	}
	return reserved
}

// administers reports whether a container ID is that of an operator's command. Any client can claim such an ID, but maxLate
// limits the number of connections that it gains.
func administers(container string) bool {
	switch measure.ContainerLabel(container) {
	case onlooker, "sluice-manage", "sluice-check", "sluice-reload", "sluice-trace":
		return true
	}
	return false
}
