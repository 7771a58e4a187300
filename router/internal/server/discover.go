package server

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"time"

	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/internal/store"
)

const (
	discoverInterval = time.Second
	discoveredPrefix = "discovered/" // and the site's name
)

// discover keeps a connector to each of the member's targets, as a management client could.
func (s *Server) discover(ctx context.Context, profile string, m *enroll.Member) {
	for reported := ""; ; {
		if err := s.reconcile(profile, m.Targets()); err != nil && err.Error() != reported && !errors.Is(err, store.ErrClosed) {
			reported = err.Error()
			s.log.Error().Err(err).Msg("cannot create the connector to another site")
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(discoverInterval):
		}
	}
}

func (s *Server) reconcile(profile string, targets []enroll.Site) (err error) {
	var template *config.Connector
	existing := map[string]*store.Entity[config.Connector]{}
	for _, e := range s.Store.Connectors.All() {
		c := &e.Value
		if cmp.Or(c.TunnelSSLProfile, c.SSLProfile) != profile {
			continue
		}
		if site, ok := strings.CutPrefix(c.Name, discoveredPrefix); ok {
			existing[site] = e
			continue
		}
		targets = slices.DeleteFunc(targets, func(t enroll.Site) bool { return slices.Contains(c.PeerIDs, t.Name) })
		if c.DiscoverSites {
			template = cmp.Or(template, c)
		}
	}
	if template == nil {
		targets = nil
	}
	for _, t := range targets {
		c := connectorTo(t, *template, profile)
		if e := existing[t.Name]; e == nil || !reflect.DeepEqual(e.Value, c) {
			_, failed := s.Store.Connectors.Set(c)
			err = cmp.Or(err, failed)
		}
		delete(existing, t.Name)
	}
	for _, e := range existing {
		err = cmp.Or(err, s.Store.Connectors.Delete(e.ID, nil))
	}
	return err
}

// connectorTo redirects c to a site. Its role, proxy, cost and limits stay.
func connectorTo(site enroll.Site, c config.Connector, profile string) config.Connector {
	at := site.Address
	c.Pos, c.Name, c.DiscoverSites, c.PeerIDs = config.Position{}, discoveredPrefix+site.Name, false, []string{site.Name}
	c.Host, c.Port, c.WebSocket, c.WebSocketPath, c.TunnelHostname, c.VerifyHostname = at.Host, at.Port, at.Scheme != "", at.Path, "", true
	c.SSLProfile, c.TunnelSSLProfile = at.Profiles(profile)
	return c
}
