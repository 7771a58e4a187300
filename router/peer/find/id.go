package find

import (
	"bytes"
	"encoding/hex"
	"regexp"
	"strconv"
	"strings"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// An id is the message-ids that a user's text may stand for. AMQP has four types of them (§3.2.11 to §3.2.14).
type id struct {
	texts    [2]string // a string or a binary with these bytes: the text as given, and without its typePrefix
	binary   []byte    // a binary or a UUID; nil unless the text is hexadecimal
	number   uint64
	isNumber bool
}

// typePrefix is what programs put before a message-id to show its type. The AMQP JMS mapping does so unless the ID begins with "ID:".
var typePrefix = regexp.MustCompile(`^(ID:AMQP_(NO_PREFIX|STRING|UUID|ULONG|BINARY):|urn:uuid:|0x)`)

func parseID(text string) *id {
	bare := typePrefix.ReplaceAllString(text, "")
	wanted := &id{texts: [2]string{text, bare}}
	if b, err := hex.DecodeString(strings.ReplaceAll(bare, "-", "")); err == nil && len(b) > 0 {
		wanted.binary = b
	}
	number, err := strconv.ParseUint(bare, 10, 64)
	wanted.number, wanted.isNumber = number, err == nil
	return wanted
}

// matches reports whether the message that begins with head has the message-id. It does not allocate.
func (wanted *id) matches(head []byte) bool {
	envelope, _ := messaging.Scan(head, messaging.SectionProperties) // an error behind the properties does not matter
	if envelope.Properties.Len() == 0 {
		return false
	}
	section := encoding.NewDecoder(envelope.Properties.Of(head))
	if _, err := section.Descriptor(); err != nil {
		return false
	}
	count, fields, err := section.List()
	if err != nil || count == 0 {
		return false
	}
	value, err := fields.Raw()
	if err != nil {
		return false
	}
	switch value[0] {
	case 0xa1: // str8
		return wanted.isText(value[2:])
	case 0xb1: // str32
		return wanted.isText(value[5:])
	case 0xa0: // vbin8
		return wanted.isText(value[2:]) || wanted.isBinary(value[2:])
	case 0xb0: // vbin32
		return wanted.isText(value[5:]) || wanted.isBinary(value[5:])
	case 0x98: // uuid
		return wanted.isBinary(value[1:])
	case 0x44, 0x53, 0x80: // the encodings of a ulong
		var number uint64
		for _, b := range value[1:] {
			number = number<<8 | uint64(b)
		}
		return wanted.isNumber && number == wanted.number
	}
	return false
}

func (wanted *id) isText(b []byte) bool {
	return string(b) == wanted.texts[0] || string(b) == wanted.texts[1]
}

func (wanted *id) isBinary(b []byte) bool {
	return wanted.binary != nil && bytes.Equal(b, wanted.binary)
}
