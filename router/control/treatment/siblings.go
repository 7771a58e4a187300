package treatment

import "sluice/router/control/config"

// siblings has the sections that declare subscriptions, by their pattern and then by their key. Only these can share a pattern, if they
// differ in clientId or selector.
type siblings map[string]map[string]*config.Address

func (s siblings) add(a *config.Address) {
	pattern := a.Match.String()
	if s[pattern] == nil {
		s[pattern] = make(map[string]*config.Address)
	}
	s[pattern][a.Key()] = a
}

// remove undoes add. It returns any other section with the same pattern, or nil.
func (s siblings) remove(a *config.Address) *config.Address {
	pattern := a.Match.String()
	delete(s[pattern], a.Key())
	for _, other := range s[pattern] {
		return other
	}
	delete(s, pattern)
	return nil
}
