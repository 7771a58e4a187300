package validate

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/control/store"
)

// Config checks the settings that a router uses before it loads the entities of c into its store.
func Config(c *config.Config) error {
	if c == nil {
		return errors.New("the configuration is nil")
	}
	for _, l := range c.Logs {
		if _, known := logging.ModuleNamed(l.Module.String()); !known {
			return fmt.Errorf("log: Module %d does not exist; use a constant of package logging", l.Module)
		}
	}
	if err := checkRouter(&c.Router); err != nil {
		return fmt.Errorf("router: %w", err)
	}
	if slices.ContainsFunc(c.Listeners, func(l config.Listener) bool { return l.TakesAMQP() }) {
		return checkPolicy(&c.Policy)
	}
	return nil
}

// Entities makes the store check each entity that a load or management adds. The mode is that of the running router.
func Entities(s *store.Store, mode config.Mode) {
	c := checker{store: s, mode: mode}
	s.SSLProfiles.Validate = checkProfile
	s.AuthServices.Validate = checkAuthService
	s.Providers.Validate = checkProvider
	s.Proxies.Validate = checkProxy
	s.Addresses.Validate = c.checkAddress
	s.AutoLinks.Validate = checkAutoLink
	s.Exchanges.Validate = checkExchange
	s.Bindings.Validate = checkBinding
	s.Vhosts.Validate = c.checkVhost
	s.LinkRoutes.Validate = c.checkLinkRoute
	s.Listeners.Validate = c.checkListener
	s.Connectors.Validate = c.checkConnector
}

// A checker has the facts about a router on which some checks depend.
type checker struct {
	store *store.Store
	mode  config.Mode
}

// policy returns the policy that will be in force after tx.
func (c checker) policy(tx *store.Tx) *config.Policy {
	if tx.File != nil {
		return &tx.File.Policy
	}
	return &c.store.File().Policy
}

func checkRouter(r *config.Router) error {
	if r.Mode == config.EdgeMode && r.ID == "" {
		return missing("ID")
	}
	if r.Mode == config.Interior {
		err := errors.Join(
			checkDuration("HelloInterval", r.HelloInterval), checkDuration("RAInterval", r.RAInterval),
			checkDuration("RemoteLSMaxAge", r.RemoteLSMaxAge),
		)
		if err != nil {
			return err
		}
		if r.HelloMaxAge > maxHelloAge {
			return fmt.Errorf("HelloMaxAge is %v; use at most %v", r.HelloMaxAge, maxHelloAge)
		}
	}
	return errors.Join(
		checkDistribution("DefaultDistribution", r.DefaultDistribution),
		checkChoice("ManagementFileAccess", r.ManagementFileAccess, "none", "local", "any"),
	)
}

// maxHelloAge is a hundred years. The routing engine adds the age to its clock, which must not overflow.
const maxHelloAge = 100 * 365 * 24 * time.Hour

// loaderAdvice is the remedy for a field that the loader would have filled in.
const loaderAdvice = "set it, or get the configuration from config.LoadText or config.LoadValues, which apply the defaults"

func missing(field string) error { return fmt.Errorf("%s is not set; %s", field, loaderAdvice) }

func checkSet(field, value string) error {
	if value == "" {
		return missing(field)
	}
	return nil
}

// checkChoice refuses a value that is neither empty nor one of the choices. The router would treat it like an empty one.
func checkChoice[T ~string](field string, value T, choices ...T) error {
	if value == "" || slices.Contains(choices, value) {
		return nil
	}
	return fmt.Errorf("%s is %q; use one of %q", field, value, choices)
}

// checkDuration refuses a period that is so short that its author has probably meant another unit.
func checkDuration(field string, d time.Duration) error {
	if d > 0 && d < time.Millisecond {
		return fmt.Errorf("%s is %v; use a duration such as %d * time.Second", field, d, d.Nanoseconds())
	}
	return nil
}

// handBuilt reports whether an entity at pos has not come from the loader.
func handBuilt(pos config.Position) bool { return pos == config.Position{} }
