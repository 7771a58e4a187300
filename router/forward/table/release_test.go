package table

import "sluice/router/address"

// release undoes an Acquire, as a link does that leaves.
func (t *Table) release(name address.Address) { t.Find(name).Forsake() }
