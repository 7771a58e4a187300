package main

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"strconv"
	"time"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

const (
	stampSize = 24
	// maxBodySize keeps a message within one frame of 16 KiB, the smallest
	// default among the servers.
	maxBodySize = 15_000
	// maxLargeBody keeps a message of the go-amqp workloads within the default max_payload of NATS.
	maxLargeBody  = 900_000
	messageTTL    = 60_000 // milliseconds
	messageTenant = "north"
)

// A message describes a message of a workload, independent of the protocol.
type message struct {
	to, replyTo string
	size        int // of the body; 0 picks one of bodySizes
	groups      int // the number of message groups; 0 for none
	stamp
}

// A stamp ends every body, where a receiver finds it without parsing.
type stamp struct {
	sequence uint64 // 0 marks a probe
	sent     int64  // the time of sending, from tally.now
	address  int    // index of the target address
}

var padding [maxLargeBody]byte

// bodySizes are distributed log-uniformly from 64 to 1,024 bytes.
var bodySizes = func() (sizes [1021]int) {
	r := rand.New(rand.NewPCG(1, 2))
	for i := range sizes {
		sizes[i] = int(64 * math.Pow(16, r.Float64()))
	}
	return sizes
}()

func parseStamp(payload []byte) (stamp, bool) {
	if len(payload) < stampSize {
		return stamp{}, false
	}
	b, be := payload[len(payload)-stampSize:], binary.BigEndian
	return stamp{be.Uint64(b), int64(be.Uint64(b[8:])), int(be.Uint64(b[16:]))}, true
}

func (m *message) bodySize() int {
	if m.size != 0 {
		return m.size
	}
	return bodySizes[m.sequence%uint64(len(bodySizes))]
}

func (m *message) appendBody(b []byte) []byte {
	return m.appendStamp(append(b, padding[:m.bodySize()-stampSize]...))
}

func (m *message) appendStamp(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, m.sequence)
	b = binary.BigEndian.AppendUint64(b, uint64(m.sent))
	return binary.BigEndian.AppendUint64(b, uint64(m.address))
}

func (m *message) id() string { return "ID:6f1c2a9e-41d7:" + strconv.FormatUint(m.sequence, 10) }

// partitionKey differs between consecutive messages, which defeats fast paths
// for identical annotations.
func (m *message) partitionKey() string {
	return "device-" + strconv.FormatUint(1000+m.sequence%5000, 10)
}

// appendAMQP encodes the sections that a typical JMS client sends.
func (m *message) appendAMQP(b []byte, durable bool) []byte {
	header := messaging.Header{Durable: durable, Priority: messaging.DefaultPriority, HasPriority: true, TTL: messageTTL, HasTTL: true}
	b = header.Append(b)

	b, mark := encoding.BeginMap(encoding.AppendDescriptor(b, encoding.DescMessageAnnotations))
	b = encoding.AppendByte(encoding.AppendSymbol(b, "x-opt-jms-msg-type"), 3)
	b = encoding.AppendString(encoding.AppendSymbol(b, "x-opt-partition-key"), m.partitionKey())
	b = encoding.EndMap(b, mark, 4)

	properties := messaging.Properties{
		MessageID: m.id(), To: m.to, HasTo: true, ReplyTo: m.replyTo, ContentType: "application/json",
		CreationTime: time.Now().UnixMilli(), HasCreationTime: true,
	}
	if m.groups > 0 {
		properties.GroupID = "parcel-" + strconv.FormatUint(m.sequence%uint64(m.groups), 10)
	}
	b = properties.Append(b)

	b, mark = encoding.BeginMap(encoding.AppendDescriptor(b, encoding.DescApplicationProperties))
	b = encoding.AppendString(encoding.AppendString(b, "tenant"), messageTenant)
	b = encoding.AppendString(encoding.AppendString(b, "kind"), "reading")
	b = encoding.AppendUint(encoding.AppendString(b, "sequence"), uint32(m.sequence))
	b = encoding.EndMap(b, mark, 6)

	const vbin32 = 0xb0
	b = append(encoding.AppendDescriptor(b, encoding.DescData), vbin32)
	return m.appendBody(binary.BigEndian.AppendUint32(b, uint32(m.bodySize())))
}

// appendNATSHeaders encodes the same metadata as appendAMQP.
func (m *message) appendNATSHeaders(b []byte) []byte {
	b = strconv.AppendInt(append(b, "NATS/1.0\r\nttl:"...), messageTTL, 10)
	b = append(append(b, "\r\nmsg-type:3\r\npartition-key:"...), m.partitionKey()...)
	b = append(append(b, "\r\nmessage-id:"...), m.id()...)
	b = strconv.AppendInt(append(b, "\r\ncontent-type:application/json\r\ncreated:"...), time.Now().UnixMilli(), 10)
	b = strconv.AppendUint(append(b, "\r\ntenant:"+messageTenant+"\r\nkind:reading\r\nsequence:"...), m.sequence, 10)
	return append(b, "\r\n\r\n"...)
}
