package policy

import (
	"sluice/router/control/config"
	"sluice/router/control/store"
)

// begin returns a Book with the rules of a configuration, and its keeper.
func begin(c *config.Config) (*Book, *Keeper, error) {
	b := NewBook(store.New())
	return b, b.keeper, b.load(c)
}

// load reloads the policy and the vhosts.
func (b *Book) load(c *config.Config) error {
	_, err := b.store.Load(c, b.store.Policy, b.store.Vhosts)
	return err
}
