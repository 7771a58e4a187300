package management

// managementKind is the agent itself.
func (d *Desk) managementKind() *kind {
	k := newKind("management")
	k.list = func() []string { return []string{"self"} }
	k.row = func(identity string, to []any) ([]any, bool) {
		return k.fill(to, identity, nil), identity == "self"
	}
	return k
}
