package filter

import (
	"bytes"
	"encoding/hex"
	"slices"
	"strconv"

	"sluice/amqp/messaging"
)

// A field is a part of a message that a filter can name.
type field uint8

const (
	// The header and the properties, in wire order.
	fieldDurable field = iota
	fieldPriority
	fieldTTL
	fieldFirstAcquirer
	fieldDeliveryCount
	fieldMessageID
	fieldUserID
	fieldTo
	fieldSubject
	fieldReplyTo
	fieldCorrelationID
	fieldContentType
	fieldContentEncoding
	fieldAbsoluteExpiryTime
	fieldCreationTime
	fieldGroupID
	fieldGroupSequence
	fieldReplyToGroupID
	fieldApplication

	standardFields = fieldApplication

	// asJMS marks a field whose value is converted to what a JMS client sees.
	asJMS field = 0x80
)

var fieldNames = [standardFields]string{
	"durable", "priority", "ttl", "first-acquirer", "delivery-count",
	"message-id", "user-id", "to", "subject", "reply-to", "correlation-id", "content-type", "content-encoding",
	"absolute-expiry-time", "creation-time", "group-id", "group-sequence", "reply-to-group-id",
}

var jmsFields = map[string]field{
	"JMSDeliveryMode":   asJMS | fieldDurable, //nolint:staticcheck // the first field is zero
	"JMSPriority":       asJMS | fieldPriority,
	"JMSMessageID":      asJMS | fieldMessageID,
	"JMSCorrelationID":  asJMS | fieldCorrelationID,
	"JMSTimestamp":      asJMS | fieldCreationTime,
	"JMSType":           fieldSubject,
	"JMSXDeliveryCount": asJMS | fieldDeliveryCount,
	"JMSXUserID":        asJMS | fieldUserID,
	"JMSXGroupID":       fieldGroupID,
	"JMSXGroupSeq":      asJMS | fieldGroupSequence,
}

func standardField(in sections, name string) (field, bool) {
	i := slices.Index(fieldNames[:], name)
	return field(i), i >= 0 && field(i).section() == in
}

func (f field) section() sections {
	switch {
	case f == fieldApplication:
		return inApplication
	case f&^asJMS < fieldMessageID:
		return inHeader
	}
	return inProperties
}

// defaults are the values of absent fields (§3.2.1).
var defaults = [fieldApplication + 1]value{
	fieldDurable:       boolValue(false),
	fieldPriority:      intValue(messaging.DefaultPriority),
	fieldFirstAcquirer: boolValue(false),
	fieldDeliveryCount: longValue(0),
}

var deliveryModes = [2][]byte{[]byte("NON_PERSISTENT"), []byte("PERSISTENT")}

// read sets v to a field of a loaded section. name is that of an application property.
func (m *Message) read(v *value, f field, name []byte) {
	var s span
	if f == fieldApplication {
		s = m.property(name)
	} else {
		s = m.fields[f&^asJMS]
	}
	v.kind = kindNull
	if s.end > s.start {
		v.decode(m.bytes(s))
	}
	if v.kind == kindNull {
		*v = defaults[f&^asJMS]
	}
	if f&asJMS != 0 {
		*v = m.toJMS(f&^asJMS, *v)
	}
}

func (m *Message) toJMS(f field, v value) value {
	switch {
	case f == fieldDurable && v.kind == kindBool:
		return stringValue(deliveryModes[v.bits])
	case f == fieldPriority && v.kind == kindInt:
		return intValue(min(int32(v.bits), 9))
	case f == fieldDeliveryCount && v.kind == kindLong:
		return intValue(int32(v.bits) + 1)
	case f == fieldGroupSequence && v.kind == kindLong:
		return intValue(int32(v.bits))
	case f == fieldCreationTime && v.kind == kindNull:
		return longValue(0)
	case f == fieldUserID && v.kind == kindBinary:
		if len(v.bytes) == 0 {
			return value{}
		}
		return stringValue(v.bytes)
	case f == fieldMessageID:
		return m.jmsID(&m.ids[0], v)
	case f == fieldCorrelationID && (v.kind != kindString || hasPrefix(v.bytes, "ID:")):
		return m.jmsID(&m.ids[1], v)
	}
	return v
}

// Prefixes by which the AMQP JMS Mapping preserves the type of an id in a string.
const (
	idUUID     = "ID:AMQP_UUID:"
	idUlong    = "ID:AMQP_ULONG:"
	idBinary   = "ID:AMQP_BINARY:"
	idString   = "ID:AMQP_STRING:"
	idNoPrefix = "ID:AMQP_NO_PREFIX:"
)

var idPrefixes = []string{idUUID, idUlong, idBinary, idString, idNoPrefix}

// jmsID converts an id to its JMS string, which it keeps in cache.
func (m *Message) jmsID(cache *[]byte, v value) value {
	b := *cache
	if len(b) == 0 && v.kind == kindBinary && !m.spend(len(v.bytes)/4) { // hex encoding is slower than comparing
		return value{}
	}
	switch {
	case len(b) > 0:
	case v.kind == kindString && !hasPrefix(v.bytes, "ID:"):
		b = append(append(b, idNoPrefix...), v.bytes...)
	case v.kind == kindString && slices.ContainsFunc(idPrefixes, func(p string) bool { return hasPrefix(v.bytes, p) }):
		b = append(append(b, idString...), v.bytes...)
	case v.kind == kindLong, v.kind == kindUlong:
		b = strconv.AppendUint(append(b, idUlong...), v.bits, 10)
	case v.kind == kindBinary:
		const digits = "0123456789ABCDEF"
		b = append(b, idBinary...)
		for _, c := range v.bytes {
			b = append(b, digits[c>>4], digits[c&15])
		}
	case v.kind == kindOpaque && v.bytes[0] == 0x98: // uuid
		b = appendUUID(append(b, idUUID...), v.bytes[1:])
	default:
		return v
	}
	*cache = b
	return stringValue(b)
}

func appendUUID(b, uuid []byte) []byte {
	for _, n := range [...]int{4, 2, 2, 2} {
		b = append(hex.AppendEncode(b, uuid[:n]), '-')
		uuid = uuid[n:]
	}
	return hex.AppendEncode(b, uuid)
}

func hasPrefix(b []byte, prefix string) bool { return bytes.HasPrefix(b, []byte(prefix)) }
