package router

import (
	"fmt"

	"sluice/amqp/transport"
	"sluice/router/control/autolinks"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/control/management"
	"sluice/router/control/topics"
)

// joinBrokers prepares what the router does with containers by itself.
func (r *Router) joinBrokers() {
	r.autoLinks = autolinks.NewAgent(r.shared.Identity, r.shared.Table, r.shared.Treatment, r.logs.Logger(logging.RouterCore))
	r.autoLinks.Ending = func() bool { return !r.Ready() }
	r.autoLinks.Pools = r.shared.Routes.Pools
	r.autoLinks.Load(r.cfg.AutoLinks)
	r.containers.Follow(r.autoLinks)
	r.topics = topics.New(r.shared.Identity, r.shared.Table, r.shared.Place)
	r.topics.Load(r.cfg)
}

// AutoLinks are all, by number, as they are now.
func (r *Router) AutoLinks() []management.AutoLink {
	all := r.autoLinks.AutoLinks()
	links := make([]transport.Link, len(all))
	for i := range all {
		links[i] = all[i].Link
	}
	list, numbers := make([]management.AutoLink, len(all)), r.state.Numbers(links)
	for i, l := range all {
		if l.Oper == "inactive" && l.LastError == "" {
			l.LastError = r.missing(&l.AutoLink)
		}
		list[i] = management.AutoLink{
			AutoLink: l.AutoLink, ID: l.ID, Oper: l.Oper, LastError: l.LastError, Link: numbers[i], Failures: l.Failures, Retry: l.Retry,
		}
	}
	return list
}

// missing says why there is no container for an auto-link.
func (r *Router) missing(l *config.AutoLink) string {
	if l.Connection == "" {
		return fmt.Sprintf("the container %q is not connected", l.ContainerID)
	}
	c, is := r.ConnectorWhere(func(c *config.Connector) bool { return c.Name == l.Connection })
	if !is || c.Message == "" {
		return fmt.Sprintf("the connector or listener %q has no connection", l.Connection)
	}
	return c.Message
}

// CreateAutoLink makes an auto-link for management.
func (r *Router) CreateAutoLink(l config.AutoLink) uint64 { return r.autoLinks.CreateAutoLink(l) }

// DeleteAutoLink removes one for management.
func (r *Router) DeleteAutoLink(id uint64) error { return r.autoLinks.DeleteAutoLink(id) }
