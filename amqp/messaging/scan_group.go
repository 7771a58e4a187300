package messaging

import (
	"encoding/binary"

	"sluice/amqp/encoding"
)

// groupIDField is the position of group-id among the fields of the properties (§3.2.4).
const groupIDField = 10

// PropertiesGroupID borrows the group-id of a properties section that Scan has found. It is empty if there is none, or if it is
// no string. Since a router asks this of every job, it reads only the sizes of the other fields, and does not validate the text.
func PropertiesGroupID(section []byte) []byte {
	end := len(section)
	list := encoding.ValueEnd(section, 1, end) // behind the descriptor
	if encoding.ValueEnd(section, list, end) < 0 {
		return nil
	}
	var at int
	switch b := section[list:]; {
	case b[0] == 0xc0 && len(b) > 2 && b[2] > groupIDField: // list8
		at = list + 3
	case b[0] == 0xd0 && len(b) > 8 && binary.BigEndian.Uint32(b[5:]) > groupIDField: // list32
		at = list + 9
	default:
		return nil
	}
	for range groupIDField {
		at = encoding.ValueEnd(section, at, end)
	}
	switch to := encoding.ValueEnd(section, at, end); {
	case to < 0:
	case section[at] == 0xa1: // str8
		return section[at+2 : to]
	case section[at] == 0xb1: // str32
		return section[at+5 : to]
	}
	return nil
}
