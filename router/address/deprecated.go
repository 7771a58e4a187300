package address

// WithSpace prefixes a mobile address with a tenant space.
//
// Deprecated: Prefix Text directly.
func (a Address) WithSpace(space string) Address {
	if a.Class == Mobile && space != "" {
		a.Text = space + "/" + a.Text
	}
	return a
}

// HasWildcard reports whether the pattern has a wildcard token.
//
// Deprecated: Patterns match in the same way with or without wildcards.
func (p Pattern) HasWildcard() bool {
	for text, more := p.text, true; more; {
		var token string
		token, text, more = cutToken(text)
		if token == AnyToken || token == AnyTokens {
			return true
		}
	}
	return false
}
