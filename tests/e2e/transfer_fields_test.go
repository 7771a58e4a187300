package e2e

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"

	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/tests/harness/bubble"
)

// transferSizes take the three ways in which a router writes a message: in one frame, in several frames after it has arrived
// completely, and while it is still arriving.
var transferSizes = []int{20, 30_000, streamedSize}

const streamedSize = 300_000

// §2.7.5: the fields of a delivery's first transfer apply to the whole delivery, however many frames it has.
func TestTransferFieldsAtEverySize(t *testing.T) {
	const format = 0x80013700
	ways(t, bubble.Options{}, func(n *network, from, to *bubble.Router) {
		in := to.Receiver("in", "q", 100)
		n.Soon()
		out := from.Sender("out", "q")
		n.Soon()
		sent := uint32(0)
		for _, size := range transferSizes {
			for _, c := range []struct {
				format  uint32
				settled bool
			}{{0, false}, {0, true}, {format, false}, {format, true}} {
				name, message := fmt.Sprintf("%d bytes, %+v", size, c), amqptest.Message(bytes.Repeat([]byte{byte(sent)}, size))
				if c.format != 0 && size == streamedSize && from != to {
					continue // see TestStreamOfAnotherFormat
				}
				f := amqptest.Transfer(0, sent)
				f.MessageFormat, f.HasMessageFormat = c.format, true
				f.Settled, f.HasSettled = c.settled, true
				out.Stream(f, message, 10_000)
				n.Soon()
				got, payload, _ := in.Message(name)
				if got.MessageFormat != c.format || got.Settled != c.settled || got.Resume || uint32(got.DeliveryID) != sent || !got.HasDeliveryTag {
					n.T.Errorf("%s: the first transfer is %s", name, frames.Format(0, got.Append(nil)))
				}
				if !bytes.Equal(payload, message) {
					n.T.Errorf("%s: the message has changed", name)
				}
				if !c.settled {
					in.Write(amqptest.Accept(sent))
					n.Soon()
					out.Until(name, fmt.Sprintf("disposition first=%d settled state=accepted", sent))
				}
				sent++
			}
		}
	})
}

// A streamed message shares its link with other addresses, so its address has to travel in an annotation. Only interior routers
// put one in front of a message of another format.
func TestStreamOfAnotherFormat(t *testing.T) {
	bubble.StreamAll(t)
	send := func(n *network, from, to *bubble.Router) (out, in *amqptest.Peer) {
		in = to.Receiver("in", "q", 10)
		n.Soon()
		out = from.Sender("out", "q")
		n.Soon()
		f := amqptest.Transfer(0, 0)
		f.MessageFormat, f.HasMessageFormat = 7, true
		out.Stream(f, make([]byte, streamedSize), 10_000)
		n.Soon()
		return out, in
	}
	synctest.Test(t, func(t *testing.T) {
		n := edgeNetwork(t, bubble.Options{})
		_, in := send(n, n.at("A"), n.at("B"))
		if got, payload, _ := in.Message("between interior routers"); got.MessageFormat != 7 || len(payload) != streamedSize {
			t.Errorf("got %d bytes of format %d", len(payload), got.MessageFormat)
		}
		in.Write(amqptest.Accept(0))
	})
	for _, way := range []string{"EA", "AE"} {
		synctest.Test(t, func(t *testing.T) {
			n := edgeNetwork(t, bubble.Options{})
			out, _ := send(n, n.at(way[:1]), n.at(way[1:]))
			out.Until(way, "disposition first=0 settled ~state=rejected ~amqp:not-implemented ~edge")
		})
	}
}
