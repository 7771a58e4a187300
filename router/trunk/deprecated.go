package trunk

import (
	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/router/qd"
)

// CapControl is the former name of qd.CapControl.
//
// Deprecated: Use [qd.CapControl].
const CapControl = qd.CapControl

// CapData is the former name of qd.CapData.
//
// Deprecated: Use [qd.CapData].
const CapData = qd.CapData

// CapStreaming is the former name of qd.CapStreaming.
//
// Deprecated: Use [qd.CapStreaming].
const CapStreaming = qd.CapStreaming

// CapSure is the former name of qd.CapSure.
//
// Deprecated: Use [qd.CapSure].
const CapSure = qd.CapSure

// Close is the former name of Trunk.Closed.
//
// Deprecated: Use [Trunk.Closed].
func (t *Trunk) Close() { t.Closed() }

// Start is the former name of Trunk.Opened.
//
// Deprecated: Use [Trunk.Opened].
func (t *Trunk) Start(c *transport.Conn, peer *frames.Open) error {
	if err := t.Opened(c, peer); err != nil {
		return err
	}
	return nil
}

// Capability is the former name of qd.Kind.
//
// Deprecated: Use [qd.Kind].
func Capability(a *frames.Attach) amqp.Symbol { return qd.Kind(a) }

// SettlesLate reports whether the peer is Qpid Dispatch.
//
// Deprecated: Use [qd.Dispatch].
func SettlesLate(peer *frames.Open) bool { return qd.Dispatch(new(transport.Conn), peer) != nil }
