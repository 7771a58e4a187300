package websocket

import "time"

const (
	// readBuffer is how many bytes are discarded at a time during the closing handshake.
	readBuffer = 4 << 10
	// maxPongBacklog is how many bytes of pongs may wait for a client that does not read.
	maxPongBacklog = 16 << 10
	// closeTime is how long a peer may take to answer a close frame, and to read
	// what it was sent before.
	closeTime = 2 * time.Second
)
