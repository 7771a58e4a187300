package config

import (
	"slices"

	"sluice/router/control/files"
)

// checkSpool warns if the router would probably refuse to start, because it has no place for its stored jobs. The command line may
// still give it an id, and systemd or a volume a directory.
func (b *builder) checkSpool() {
	b.probeSpoolDirectory()
	c := b.config
	i := slices.IndexFunc(c.Addresses, func(a Address) bool { return a.IsStored() })
	switch {
	case i < 0, b.part, b.elsewhere:
	case c.GeneratedID:
		b.warn(c.Addresses[i].Pos, "acceptWhen: stored needs a router id that stays the same after a restart; set id in the router section")
	case c.Router.SpoolDirectory == "" && c.MeshDir() == "" && files.StateDirectory() == "":
		b.warn(c.Addresses[i].Pos, "with acceptWhen: stored and no directory, the router starts only as the systemd service, "+
			"or in a container with a volume at /var/lib/sluice; set spoolDirectory in the router section")
	}
}
