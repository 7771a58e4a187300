package forward

import "sluice/links"

// This file tells incoming links which messages have to be complete before they are forwarded (links/stream_whole.go).

// GatherRule implements links.Gatherer.
func (a *Address) GatherRule([]byte, byte) links.GatherRule {
	a.mu.Lock()
	defer a.release()
	return links.GatherRule{Bytes: a.WholeBytes, StallTimeout: a.StallTimeout, Key: a.Key}
}

// GatherRule implements links.Gatherer.
func (n *Anonymous) GatherRule(to []byte, phase byte) (rule links.GatherRule) {
	a := n.lookUpExisting(to, phase)
	linked := a != nil && !a.unlinked()
	switch {
	case n.Treatment != nil: // the lookup finds no address without links, and an edge router's lookup may lead to the uplink
		t := n.Treatment(string(to))
		rule = links.GatherRule{Bytes: t.WholeBytes, StallTimeout: t.StallTimeout}
		if linked {
			rule.Key = a.Key
		}
	case linked:
		rule = a.GatherRule(to, phase)
	}
	return rule
}

// ReceiverKeys returns the keys of the addresses whose receivers may get a message that is sent to the address.
func (c control) ReceiverKeys() []string {
	keys := []string{c.a.Key}
	for _, to := range c.a.downstream("") {
		keys = append(keys, to.Key)
	}
	return keys
}
