package harness

import (
	"net"
	"os"
	"sync"
	"syscall"
	"testing"
)

// Ports that tests choose themselves lie below those that the system gives to
// outgoing connections, so that a router that is down does not lose its port.
const (
	firstPort = 20000
	lastPort  = 32000
)

var ports struct {
	mu   sync.Mutex
	next int
	// reserved are UDP sockets on the ports handed out. They act as locks between
	// test processes, also while a router is down.
	reserved []net.PacketConn
}

// FreePort returns a port of the loopback that nobody listens on and that no
// test process gives to anybody else.
func FreePort(t testing.TB) int {
	t.Helper()
	ports.mu.Lock()
	defer ports.mu.Unlock()
	if ports.next == 0 {
		// Test processes that run at the same time begin at different places.
		ports.next = firstPort + os.Getpid()*97%(lastPort-firstPort)
	}
	for range lastPort - firstPort {
		port := ports.next
		if ports.next++; ports.next == lastPort {
			ports.next = firstPort
		}
		lock, err := net.ListenPacket("udp", loopback(port))
		if err != nil {
			continue
		}
		ports.reserved = append(ports.reserved, lock)
		if canBind(port) {
			return port
		}
	}
	t.Fatal("no port is free")
	return 0
}

// canBind probes a TCP port without listening on it: a child that another test
// forks at this moment would inherit the listener and keep the port busy.
func canBind(port int) bool {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		return false
	}
	defer syscall.Close(fd)
	syscall.CloseOnExec(fd)
	return syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1) == nil &&
		syscall.Bind(fd, &syscall.SockaddrInet4{Port: port, Addr: [4]byte{127, 0, 0, 1}}) == nil
}
