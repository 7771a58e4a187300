package tap

import (
	"encoding/binary"
	"unicode/utf8"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

const (
	maxBody    = 1 << 10
	maxHeaders = 8 << 10
	// bodyFraming is room for the descriptor of a body, which may be a symbol, its constructor and its size.
	bodyFraming = 48
)

// bodyStart returns where the complete sections in front of the body end, and whether the body follows in b.
func bodyStart(b []byte) (at int, found bool) {
	for d := encoding.NewDecoder(b); ; at = d.Offset() {
		code, err := d.Descriptor()
		if err != nil || code < encoding.DescHeader || code > encoding.DescApplicationProperties {
			return at, err == nil && code >= encoding.DescData && code <= encoding.DescAMQPValue
		}
		if d.Skip() != nil {
			return at, false
		}
	}
}

// headSize returns how many bytes to keep of a message that begins with b.
func headSize(b []byte) int {
	at, found := bodyStart(b[:min(len(b), maxHeaders)])
	if !found {
		at = maxHeaders
	}
	return at + bodyFraming + maxBody
}

// excerpt returns a well-formed message with the headers of the message that begins with head, and at most maxBody bytes of
// its body. If a body has to be cut and is neither binary nor text, its encoding goes into a data section, and undecoded is
// true.
func excerpt(head []byte, whole bool) (out []byte, truncated, undecoded bool) {
	at, found := bodyStart(head)
	headers := head[:at:at]
	body := head[at:]
	if whole && len(body) <= maxBody {
		if _, err := messaging.DecodeMessage(head); err == nil {
			return head, false, false
		}
	}
	if _, err := messaging.DecodeMessage(appendData(headers, nil)); err != nil {
		headers = nil
		body = head
		found = false
	}
	if found {
		d := encoding.NewDecoder(body)
		code, _ := d.Descriptor() // bodyStart has read it
		if content, size, text, ok := variable(d.Rest()); ok {
			truncated = !whole || size > maxBody || len(content) != size
			content = content[:min(len(content), size, maxBody)]
			for cut := 1; text && cut < utf8.UTFMax && len(content) > 0 && !utf8.Valid(content); cut++ {
				content = content[:len(content)-1]
			}
			if text && code == encoding.DescAMQPValue && utf8.Valid(content) {
				return encoding.AppendString(encoding.AppendDescriptor(headers, code), string(content)), truncated, false
			}
			return appendData(headers, content), truncated, false
		}
	}
	return appendData(headers, body[:min(len(body), maxBody)]), !whole || len(body) > maxBody, len(body) > 0
}

func appendData(headers, data []byte) []byte {
	return encoding.AppendBinary(encoding.AppendDescriptor(headers, encoding.DescData), data)
}

// variable reads the beginning of a binary or a string. Content is all that follows its size.
func variable(b []byte) (content []byte, size int, text, ok bool) {
	switch {
	case len(b) >= 2 && (b[0] == 0xa0 || b[0] == 0xa1):
		return b[2:], int(b[1]), b[0] == 0xa1, true
	case len(b) >= 5 && (b[0] == 0xb0 || b[0] == 0xb1):
		return b[5:], int(min(binary.BigEndian.Uint32(b[1:]), 1<<30)), b[0] == 0xb1, true
	}
	return nil, 0, false, false
}
