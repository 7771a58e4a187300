package uplink

import (
	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/router/qd"
)

// CapDownlink is the former name of qd.CapDownlink.
//
// Deprecated: Use [qd.CapDownlink].
const CapDownlink = qd.CapDownlink

// Heartbeat is the former name of qd.Heartbeat.
//
// Deprecated: Use [qd.Heartbeat].
const Heartbeat = qd.Heartbeat

// Lookup is the former name of qd.Lookup.
//
// Deprecated: Use [qd.Lookup].
const Lookup = qd.Lookup

// PropInstance is the former name of qd.PropInstance.
//
// Deprecated: Use [qd.PropInstance].
const PropInstance = qd.PropInstance

// Tracking is the former name of qd.Tracking.
//
// Deprecated: Use [qd.Tracking].
const Tracking = qd.Tracking

// Close is the former name of Uplink.Closed.
//
// Deprecated: Use [Uplink.Closed].
func (u *Uplink) Close() { u.Closed() }

// Start is the former name of Uplink.Opened.
//
// Deprecated: Use [Uplink.Opened].
func (u *Uplink) Start(c *transport.Conn, peer *frames.Open) {
	if err := u.Opened(c, peer); err != nil {
		c.Close(err)
	}
}

// AppendHeartbeat is the former name of qd.AppendHeartbeat.
//
// Deprecated: Use [qd.AppendHeartbeat].
func AppendHeartbeat(b []byte, n uint32) []byte { return qd.AppendHeartbeat(b, n) }

// AppendTracked is the former name of qd.AppendTracked.
//
// Deprecated: Use [qd.AppendTracked].
func AppendTracked(b []byte, key string, has bool) []byte { return qd.AppendTracked(b, key, has) }

// DecodeTracked is the former name of qd.DecodeTracked.
//
// Deprecated: Use [qd.DecodeTracked].
func DecodeTracked(b []byte) (key string, has bool, err error) { return qd.DecodeTracked(b) }

// AttachOf is the former name of qd.Attach.
//
// Deprecated: Use [qd.Attach].
func AttachOf(role amqp.Role, source, target string, capabilities ...amqp.Symbol) *frames.Attach {
	return qd.Attach(role, source, target, capabilities...)
}
