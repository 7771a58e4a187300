package router

import (
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/control/store"
	"sluice/router/forward/table"
	"sluice/router/spool"
)

// makeSpool makes the spool, and has each section with acceptWhen: stored refused unless the router can open that.
func (r *Router) makeSpool(o Options, t *table.Table) {
	c := &o.Config.Router
	r.spool = spool.New(spool.Options{
		Directory: o.directory(), RouterID: c.ID, Limit: c.SpoolLimit, Disk: o.Disk, Table: t, Treatment: r.rules.Of,
		Log: o.Logs.Logger(logging.RouterCore).Sample(o.Logs.Throttle(logging.RouterCore, "spool")),
	})
	validate := r.store.Addresses.Validate
	r.store.Addresses.Validate = func(tx *store.Tx, a *config.Address) error {
		if err := validate(tx, a); err != nil || !a.IsStored() {
			return err
		}
		return r.spool.Require()
	}
}
