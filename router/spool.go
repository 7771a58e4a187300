package router

import (
	"sluice/router/control/config"
	"sluice/router/control/live"
	"sluice/router/control/logging"
	"sluice/router/control/store"
	"sluice/router/control/treatment"
	"sluice/router/peer/admission"
	"sluice/router/spool"
)

// newSpool makes the spool, and has the store refuse a section with acceptWhen: stored unless the router can open that.
func newSpool(o Options, sections *store.Store, rules *treatment.Rules, shared *admission.Router) *spool.Spool {
	c := &o.Config.Router
	s := spool.New(spool.Options{
		Directory: o.directory(), RouterID: c.ID, Limit: c.SpoolLimit, Disk: o.Disk, Table: shared.Table, Treatment: rules.Of,
		Faults: shared.Faults, Log: o.Logs.Logger(logging.RouterCore).Sample(o.Logs.Throttle(logging.RouterCore, "spool")),
		MessageLog: live.NewMessageLog(o.Logs, ""),
	})
	validate := sections.Addresses.Validate
	sections.Addresses.Validate = func(tx *store.Tx, a *config.Address) error {
		if err := validate(tx, a); err != nil || !a.IsStored() {
			return err
		}
		return s.Require()
	}
	return s
}
