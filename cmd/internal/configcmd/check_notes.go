package configcmd

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/router/address"
	"sluice/router/control/config"
)

// A checkNote points out a valid setting with a risk. Unlike a warning, it does not count for --strict, and the router does
// not log it.
type checkNote struct {
	Pos  config.Position `json:"position"`
	Text string          `json:"text"`
}

func printNotes(c *cli.Context, notes []checkNote) {
	for _, n := range notes {
		command.Notef(c, "%v: note: %s", n.Pos, n.Text)
	}
}

// autoLinkNotes returns a note for each auto-link at which a broker can miss messages.
func autoLinkNotes(cfg *config.Config) (notes []checkNote) {
	var distributions address.Tree[config.Distribution]
	for i := range cfg.Addresses {
		distributions.Insert(cfg.Addresses[i].Match, cfg.Addresses[i].Distribution)
	}
	for _, l := range cfg.AutoLinks {
		served := l.Serves(address.Identity{})
		distribution, found := distributions.Match(served.Text)
		if !found {
			distribution = cfg.Router.DefaultDistribution
		}
		if !l.In && l.Subscription() == "" && distribution == config.Topic {
			notes = append(notes, checkNote{l.Pos, fmt.Sprintf("this autoLink sends the topic %q to a broker. While the broker is down, "+
				"the topic accepts messages, and keeps them only in memory and for keepSubscriptionSeconds. "+
				"If the broker must store every message, declare the subscription %q in an address section, and make that the autoLink's address",
				l.Address, "$share/broker/"+served.Text)})
		}
	}
	return notes
}
