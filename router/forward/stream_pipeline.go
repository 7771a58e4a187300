package forward

// What addresses contribute to the order between routers (links/stream_pipeline.go).

// onStreamLink reports whether the batch has come on a stream link. Its outcomes then have to wait for
// the branches of an exchange: they let the sender's next message take another link.
func (p *dispatcher) onStreamLink() bool {
	n, ok := p.origin.(*Anonymous)
	return ok && n.Stream && p.r.Peer().MeshCredit
}

// StallTimeout is how long a message may wait for a stream link. A published one has the timeout of its topic.
func (s addressed) StallTimeout(topic string) int64 {
	a := s.address
	if topic != "" && a.subscriber() != nil && a.topic.Treatment != nil {
		return a.topic.stallTimeout(topic)
	}
	return a.stallTimeout()
}
