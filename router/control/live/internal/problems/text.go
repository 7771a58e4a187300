package problems

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net"
	"strings"

	"sluice/router/address"
	"sluice/router/address/reserved"
	"sluice/router/address/subscription"
	"sluice/router/control/config"
	"sluice/router/control/measure"
)

const (
	// MaxName is the maximum number of bytes of a name in a problem's text. Clients can choose names of any length.
	MaxName = 100
	// maxAdvised is the maximum length, in bytes, of an address or filter that advice spells out. Longer ones are left out,
	// because a truncated one would be wrong advice.
	maxAdvised = 300
	// maxError is the maximum number of bytes of an error in a problem's text.
	maxError = 600
	// maxPeers is how many clients a problem names, and maxRouters how many routers.
	maxPeers   = 3
	maxRouters = 10

	dateLayout = "2 January 2006 15:04 UTC"
)

const (
	seeAddresses     = "sluice stat addresses"
	seeAutoLinks     = "sluice stat auto-links"
	seeConnectors    = "sluice stat connectors"
	seeLinkRoutes    = "sluice stat linkroutes"
	seeLinks         = "sluice stat links"
	seeMesh          = "sluice mesh list"
	seeMeshProblems  = "sluice stat problems --all"
	seeQueues        = "sluice stat queues"
	seeRefusals      = "sluice stat refusals"
	seeSections      = "sluice stat config-addresses"
	seeStuckLinks    = "sluice stat links --stuck"
	seeSubscriptions = "sluice stat subscriptions"
	seeTraffic       = "sluice stat traffic"
)

// here adds the option that directs a command at this router, whichever router the command connects to.
func (s *Snapshot) here(command string) string {
	switch s.Mode {
	case config.Interior:
		return command + " --router " + measure.Argument(s.ID)
	case config.EdgeMode:
		return command + " --edge " + measure.Argument(s.ID)
	}
	return command
}

// withPattern appends a name to a command as an argument, unless the name cannot be typed or is too long.
func withPattern(command, name string) string {
	if !measure.Typeable(name) || len(name) > MaxName {
		return command
	}
	return command + " " + measure.Argument(name)
}

// Short truncates a name for use in a problem's text.
func Short(name string) string { return measure.Cut(name, MaxName) }

// Digest returns a short hash of a name that a client chose.
func Digest(name string) string {
	sum := sha256.Sum256([]byte(name))
	return hex.EncodeToString(sum[:8])
}

func errorText(text string) string {
	return measure.Cut(strings.ReplaceAll(text, "\n", "; "), maxError)
}

// Count returns a number with a singular or plural noun, such as "1 message" or "2 messages".
func Count[N int | uint64](n N, thing string) string {
	switch {
	case n == 1:
		return "1 " + thing
	case strings.HasSuffix(thing, "s"):
		return fmt.Sprintf("%d %ses", n, thing)
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// AddressText returns the address with this key as its receivers write it.
func AddressText(key string) string {
	if source, ok := measure.SubscriptionSource(key); ok {
		return source
	}
	if name, ok := address.ParseKey(key); ok {
		return reserved.PublicText(name)
	}
	return key
}

// topicText is AddressText without the name of a shared subscription.
func topicText(key string) string {
	if spec, hidden := subscription.ParseKey(key); hidden {
		return spec.Source()
	}
	return AddressText(key)
}

// causeOf returns a measure.Problem.Cause that is short, whatever name a client has chosen.
func causeOf(what, name string) string {
	if len(name) > MaxName {
		name = Digest(name)
	}
	return what + "/" + name
}

// Causes that several rules share.
func routerCause(id string) string        { return causeOf("router", id) }
func uplinkCause(id string) string        { return causeOf("uplink", id) }
func refusedCause(id string) string       { return causeOf("refused", id) }
func failingCause(name string) string     { return causeOf("failing", name) }
func backlogCause(name string) string     { return causeOf("backlog", name) }
func noReceiversCause(name string) string { return causeOf("no-receivers", name) }

func (p *Peer) key() string { return fmt.Sprint("C", p.ID) }

// origin returns a client's user and host, because the container IDs of many clients do not identify them.
func (p *Peer) origin() string {
	host, _, _ := net.SplitHostPort(p.Host)
	if p.User == "" {
		return host
	}
	return p.User + " from " + host
}
