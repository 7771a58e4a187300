package messaging

// ParseReceived returns the fields of a received state.
//
// Deprecated: The router does not resume deliveries; decode DeliveryState.Raw.
func ParseReceived(s DeliveryState) (section uint32, offset uint64, err error) {
	f, err := s.fields(StateReceived, 2)
	if err != nil {
		return 0, 0, err
	}
	section, ok := f.Uint("section-number")
	f.Require("section-number", ok)
	offset, ok = f.Ulong("section-offset")
	f.Require("section-offset", ok)
	return section, offset, f.Finish()
}
