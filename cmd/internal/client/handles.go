package client

import (
	"bytes"
	"maps"
	"net"

	"sluice/amqp/encoding"
	"sluice/amqp/frames"
)

// A handleGuard delays an outgoing attach until the previous link with the same handle has been detached.
//
// go-amqp frees a link's handle as soon as the peer's detach arrives, before it has sent its own. If the peer refuses a link
// while another goroutine attaches one, that attach can overtake the detach, and the peer ends the session with
// amqp:session:handle-in-use.
//
// It relies on go-amqp writing one frame at a time, from one goroutine.
type handleGuard struct {
	net.Conn
	// attached has the handles that the peer knows to be in use. The values are the attach frames that wait for each, in order.
	attached map[linkHandle][][]byte
}

type linkHandle struct {
	channel uint16
	handle  uint32
}

func guardHandles(c net.Conn) net.Conn {
	return &handleGuard{Conn: c, attached: make(map[linkHandle][][]byte)}
}

func (g *handleGuard) Write(frame []byte) (int, error) {
	header, err := frames.ParseHeader(frame)
	if err != nil || int(header.Size) != len(frame) { // the protocol header
		return g.Conn.Write(frame)
	}
	body := frame[header.BodyOffset():]
	switch code, _, _ := frames.PeekPerformative(body); code {
	case encoding.DescAttach:
		var attach frames.Attach
		_, _ = attach.Decode(body) // go-amqp has encoded it
		return g.writeAttach(linkHandle{header.Channel, attach.Handle}, frame)
	case encoding.DescDetach:
		var detach frames.Detach
		_, _ = detach.Decode(body) // go-amqp has encoded it
		return g.writeDetach(linkHandle{header.Channel, detach.Handle}, frame)
	case encoding.DescEnd:
		maps.DeleteFunc(g.attached, func(h linkHandle, _ [][]byte) bool { return h.channel == header.Channel })
	default:
	}
	return g.Conn.Write(frame)
}

func (g *handleGuard) writeAttach(h linkHandle, frame []byte) (int, error) {
	if waiting, inUse := g.attached[h]; inUse {
		g.attached[h] = append(waiting, bytes.Clone(frame))
		return len(frame), nil
	}
	g.attached[h] = nil
	return g.Conn.Write(frame)
}

func (g *handleGuard) writeDetach(h linkHandle, frame []byte) (int, error) {
	n, err := g.Conn.Write(frame)
	waiting := g.attached[h]
	if err != nil || len(waiting) == 0 {
		delete(g.attached, h)
		return n, err
	}
	g.attached[h] = waiting[1:]
	_, err = g.Conn.Write(waiting[0])
	return n, err
}
