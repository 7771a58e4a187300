package tap

import "sluice/buffers"

// memory charges the bytes of a tap to the connection that has asked for it. For a client they count against its share. For
// a router they do not, since the credit of all senders behind the router depends on its share.
type memory struct {
	holder  *buffers.Holder
	charged int64 // bytes
}

// charge sets the number of bytes that are charged.
func (m *memory) charge(bytes int64) {
	if m.holder.Router() {
		m.holder.Reserve(bytes - m.charged)
	} else {
		m.holder.Charge(bytes - m.charged)
	}
	m.charged = bytes
}

// tight reports whether the tap should take no more.
func (m *memory) tight() bool {
	return m.holder.Tight() || (m.holder.Router() && m.charged > m.holder.Room()/2)
}
