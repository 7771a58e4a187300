package links

import (
	"strings"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
)

// A Report is what a router says of an address to the other end of an edge connection, in the flow
// frames of the link for that address.
type Report struct {
	// Until is the delivery-count that the link would reach if it sent all that waits. It
	// travels as the field available.
	Until amqp.SequenceNo
	// Priority is the highest among those messages.
	Priority uint8
	// Shared says that the address has other destinations, which could take them instead.
	Shared bool
	// Stored says that the messages are still at a broker, so that none should be asked for ahead.
	Stored bool
	// Repeats says that the router sends its messages again if the connection breaks, so that they should wait there.
	Repeats bool
}

// A peerReport is one that has been received.
type peerReport struct {
	Report
	role     Role // of the receiving end
	stopping bool // see Offer
}

// Keys in the properties of a flow.
const (
	propPriority = "sluice.priority" // uint
	propShared   = "sluice.shared"   // boolean
	propStored   = "sluice.stored"   // boolean
	propRepeats  = "sluice.repeats"  // boolean, left out if false
	propBurst    = "sluice.burst"    // uint, from the receiving end
)

func (p *Report) encode(f *frames.Flow) {
	f.HasAvailable, f.Available = true, uint32(max(p.Until.Sub(f.DeliveryCount), 0))
	b, mark := encoding.BeginMap(make([]byte, 0, 80))
	b = encoding.AppendUint(encoding.AppendSymbol(b, propPriority), uint32(p.Priority))
	b = encoding.AppendBool(encoding.AppendSymbol(b, propShared), p.Shared)
	b = encoding.AppendBool(encoding.AppendSymbol(b, propStored), p.Stored)
	items := 6
	if p.Repeats {
		b = encoding.AppendBool(encoding.AppendSymbol(b, propRepeats), true)
		items += 2
	}
	f.Properties = encoding.EndMap(b, mark, items)
}

func encodeBurst(f *frames.Flow, n uint32) {
	b, mark := encoding.BeginMap(make([]byte, 0, 32))
	b = encoding.AppendUint(encoding.AppendSymbol(b, propBurst), n)
	f.Properties = encoding.EndMap(b, mark, 2)
}

func decodeBurst(f *frames.Flow) int32 {
	if len(f.Properties) == 0 {
		return 0
	}
	_, burst := decodeProperties(f)
	return int32(min(burst, f.LinkCredit, 1<<20))
}

// BurstCredit is the part of the link's credit that no receiver has given. Destination.Grant leaves it out.
func (s *Sender) BurstCredit() int32 { return s.burst.Load() }

func decodeReport(f *frames.Flow) peerReport {
	p, _ := decodeProperties(f)
	return p
}

// decodeProperties reads a flow. It skips unknown properties, and stops at a malformed one.
func decodeProperties(f *frames.Flow) (p peerReport, burst uint32) {
	p.Until = f.DeliveryCount + amqp.SequenceNo(min(f.Available, 1<<20))
	d := encoding.NewDecoder(f.Properties)
	n, body, err := d.Map()
	for ; err == nil && n >= 2; n -= 2 {
		var key []byte
		if key, err = body.Symbol(); err != nil {
			break
		}
		switch string(key) {
		case propPriority:
			var v uint32
			v, err = body.Uint()
			p.Priority = uint8(min(v, 9))
		case propShared:
			p.Shared, err = body.Bool()
		case propStored:
			p.Stored, err = body.Bool()
		case propRepeats:
			p.Repeats, err = body.Bool()
		case propActive:
			p.role, err = decodeRole(&body)
		case propStopping:
			p.stopping, err = body.Bool()
		case propBurst:
			burst, err = body.Uint()
		default:
			err = body.Skip()
		}
	}
	return p, burst
}

func (p *Peer) reportsOn(link *Info) bool {
	return p.MeshCredit && p.Side != nil && strings.HasPrefix(link.Key, "M")
}

// Reports tells whether the link carries one address over an edge connection with mesh credit.
func (s *Sender) Reports() bool { return s.reports }

// Report has p sent to the peer. It may be called under the lock of any address.
func (s *Sender) Report(p Report, by *transport.Conn) {
	s.mu.Lock()
	s.report = p
	s.mu.Unlock()
	if s.conn != nil { // else it goes out when the link is attached
		s.post(by, postReport)
	}
}

// Reported is the last Report.
func (s *Sender) Reported() Report {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.report
}

// chargeStream takes the link's credit for n messages that have begun on a stream link of the same
// connection. The peer learns of it from the delivery-count.
func (s *Sender) chargeStream(n int32) {
	if !s.gone {
		s.credit.DeliveryCount += amqp.SequenceNo(n)
		s.ep.WantFlow()
		s.giveBackExcess()
	}
}
