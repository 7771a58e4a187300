package tap

import "sluice/buffers"

// memory counts the bytes of a tap for the connection that has asked for it. A client pays from its own share. A router's
// share is left alone, since the credit of all senders behind it depends on that.
type memory struct {
	holder  *buffers.Holder
	charged int64 // bytes
}

// charge sets how many bytes count.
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
	return m.holder.Tight() || m.holder.Router() && m.charged > m.holder.Room()/2
}
