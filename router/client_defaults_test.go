package router

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
)

// openClient connects a client, and returns the router's max-frame-size.
func (s *scene) openClient(open *frames.Open) (p *amqptest.Peer, frameSize uint32) {
	s.t.Helper()
	socket, err := s.net.Dial(s.t.Context(), "tcp", "127.0.0.1:5672")
	noError(s.t, err)
	s.t.Cleanup(func() { _ = socket.Close() })
	p = amqptest.NewPeer(s.t, socket.(*amqptest.End))
	return p, p.Handshake(open).MaxFrameSize
}

// greet connects a client, and returns the router's max-frame-size and the first window of a session.
func (s *scene) greet(id string) (frameSize, window uint32) {
	s.t.Helper()
	p, frameSize := s.openClient(amqptest.Open(id))
	return frameSize, p.BeginSession(0, amqptest.Begin()).IncomingWindow
}

// The frame size that the router chooses never shrinks the batch that a client can send before it closes.
func TestFrameSizeFollowsMemory(t *testing.T) {
	const group = "policy: {enableVhostPolicy: yes}\nvhost: {hostname: $default, groups: {$default: {remoteHosts: '*', %s}}, allowUnknownUser: yes}"
	for _, c := range []struct {
		name, limit, listener, more string
		earlierClients              int
		frameSize, window           uint32
	}{
		{name: "no limit", limit: "0", frameSize: 47 << 10, window: 256},
		{name: "large limit", limit: "2Gi", frameSize: 47 << 10, window: 256},
		{name: "just below the threshold", limit: "1195Mi", frameSize: 16 << 10, window: 256},
		{name: "small limit", limit: "512M", frameSize: 16 << 10, window: 256},
		{name: "just above the threshold", limit: "1205Mi", frameSize: 47 << 10, window: 256},
		{name: "256Mi", limit: "256Mi", frameSize: 10 << 10, window: 256},
		{name: "128Mi", limit: "128Mi", frameSize: 5 << 10, window: 256},
		{name: "100M", limit: "100M", frameSize: 3 << 10, window: 317},
		{name: "40Mi", limit: "40Mi", frameSize: 2 << 10, window: 200},
		{name: "crowd at a small limit", limit: "512Mi", earlierClients: 78, frameSize: 16 << 10, window: 128},
		{name: "configured frames at a small limit", limit: "128Mi", listener: "maxFrameSize: 16384", frameSize: 16 << 10, window: 80},
		{name: "large frames of a group", limit: "512Mi", more: fmt.Sprintf(group, "maxFrameSize: 64Ki"), frameSize: 64 << 10, window: 80},
		{name: "many clients", limit: "2Gi", earlierClients: 60, frameSize: 16 << 10, window: 256},
		{name: "configured small frames", limit: "2Gi", listener: "maxFrameSize: 16384", frameSize: 16 << 10, window: 256},
		{name: "configured large frames", limit: "512Mi", listener: "maxFrameSize: 65536", frameSize: 64 << 10, window: 80},
		{name: "sessionBytes", limit: "2Gi", listener: "sessionBytes: 4Mi", frameSize: 16 << 10, window: 256},
		{name: "maxSessionFrames", limit: "2Gi", listener: "maxSessionFrames: 100", frameSize: 16 << 10, window: 100},
		{name: "broker", limit: "2Gi", listener: "role: route-container", frameSize: 16 << 10, window: 256},
		{name: "group", limit: "2Gi", more: fmt.Sprintf(group, "maxSessions: 5"), frameSize: 47 << 10, window: 256},
		{name: "window of a group", limit: "2Gi", more: fmt.Sprintf(group, "maxSessionWindow: 1Mi"), frameSize: 16 << 10, window: 64},
		{name: "frames of a group", limit: "2Gi", more: fmt.Sprintf(group, "maxSessionWindow: 1Mi, maxFrameSize: 32Ki"), frameSize: 32 << 10, window: 32},
	} {
		t.Run(c.name, func(t *testing.T) {
			inScene(t, func(s *scene) {
				s.run(fmt.Sprintf("router: {memoryLimit: %s}\nlistener: {host: 127.0.0.1, port: 5672, %s}\n%s", c.limit, c.listener, c.more))
				for i := range c.earlierClients {
					s.greet(fmt.Sprint("earlier", i))
				}
				if frameSize, window := s.greet("c"); frameSize != c.frameSize || window != c.window {
					s.t.Errorf("%d frames of %d bytes, want %d of %d", window, frameSize, c.window, c.frameSize)
				}
			})
		})
	}
}

// The first clients of a crowd get large frames, but begin their sessions when each can be promised less memory.
func TestLargeFramesShrinkNoWindow(t *testing.T) {
	firstWindows := func(listener string, wantFrameSize uint32) (windows []uint32) {
		inScene(t, func(s *scene) {
			s.run(fmt.Sprintf("router: {memoryLimit: 1230Mi}\nlistener: {host: 127.0.0.1, port: 5672, %s}", listener))
			var crowd []*amqptest.Peer
			for i := range 90 {
				p, frameSize := s.openClient(amqptest.Open(fmt.Sprint("c", i)))
				if i == 0 && frameSize != wantFrameSize {
					s.t.Fatalf("frames of %d bytes, want %d", frameSize, wantFrameSize)
				}
				crowd = append(crowd, p)
			}
			for _, p := range crowd {
				for channel := range uint16(3) {
					windows = append(windows, p.BeginSession(channel, amqptest.Begin()).IncomingWindow)
				}
			}
		})
		return windows
	}
	chosen, configured := firstWindows("", 47<<10), firstWindows("maxFrameSize: 16384", 16<<10)
	if !slices.Equal(chosen, configured) || chosen[0] != 256 {
		t.Errorf("first windows %v, but with frames of 16 KiB %v", chosen, configured)
	}
}

// A client sends its open before it knows the router's frame size.
func TestSmallFramesAllowALargeOpen(t *testing.T) {
	inScene(t, func(s *scene) {
		s.run("router: {memoryLimit: 128Mi}\nlistener: {host: 127.0.0.1, port: 5672}")
		open := amqptest.Open("c")
		open.OfferedCapabilities = []amqp.Symbol{amqp.Symbol(strings.Repeat("x", 10_000))}
		p, frameSize := s.openClient(open)
		if window := p.BeginSession(0, amqptest.Begin()).IncomingWindow; frameSize != 5<<10 || window != 256 {
			s.t.Errorf("%d frames of %d bytes", window, frameSize)
		}
	})
}
