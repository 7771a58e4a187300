package messaging

// sectionStart is the descriptor of a data section, without its value.
const sectionStart = "\x00\x53\x75"

// A Fragment follows the part of a message that has been sent, in case the delivery is aborted. Some libraries, such as rhea, ignore
// the flag "aborted", and deliver the bytes that they have if those can be decoded. The zero value is an empty fragment.
type Fragment struct {
	order     Order
	malformed bool // the sections are unknown from here on
}

// Write takes the next bytes, which it does not keep.
func (f *Fragment) Write(b []byte) {
	if !f.malformed {
		f.malformed = f.order.Write(b) != nil
	}
}

// Follow takes the payload of a transfer that is not the last of its delivery. The first transfer begins a new fragment.
func (f *Fragment) Follow(first bool, payload ...[]byte) {
	if first {
		*f = Fragment{}
	}
	for _, b := range payload {
		f.Write(b)
	}
}

// AbortPayload returns the payload for the aborting transfer, with which the fragment cannot be decoded. A receiver that knows the flag
// ignores that payload (§2.7.5). It is empty if the fragment ends within a section, because any bytes could happen to complete that.
func (f *Fragment) AbortPayload() []byte {
	o := &f.order
	if withinSection := o.values > 0 || o.skip > 0 || len(o.head) > 0; withinSection && !f.malformed {
		return nil
	}
	return []byte(sectionStart)
}
