package amqp

// RemoteHandle is a link handle assigned by the peer.
//
// Deprecated: Use uint32.
type RemoteHandle uint32
