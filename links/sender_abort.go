package links

// Some client libraries ignore the flag "aborted", and deliver the fragment of a message if they can decode it. A link to a client
// therefore follows the sections of each message that takes several frames, so that it can make an aborted one undecodable.
// Everything here runs under the lock of the link's connection.

// followsFragments reports whether the peer is such a client. Routers and brokers understand an abort.
func (s *Sender) followsFragments() bool { return !s.peer.Router && !s.peer.Broker }

// noteFragment is called for each frame of a message but the last. Its payload is prefix and then part.
func (s *Sender) noteFragment(first bool, prefix, part []byte) {
	if s.followsFragments() {
		s.failures.ensureRecord().fragment.Follow(first, prefix, part)
	}
}

// abortPayload returns the payload of the transfer that aborts the latest delivery.
func (s *Sender) abortPayload() []byte {
	if !s.followsFragments() {
		return nil
	}
	return s.failures.ensureRecord().fragment.AbortPayload()
}
