package routes

import (
	"net/url"
	"strings"

	"sluice/amqp/frames"
)

// name identifies a client of this router by container-id and user.
func (c *Client) name() string {
	name := noSeparators.Replace(c.Container)
	if c.User != "" {
		name += "%" + url.QueryEscape(c.User)
	}
	return name
}

// client returns which client a link belongs to.
func (c *Client) client(name string) string {
	if !c.Router {
		return ""
	}
	return name[strings.LastIndexByte(name, '@')+1:]
}

// linkName returns the name that a link has at the next hop. On the way there it says whose it
// is. A container gets the name that the client has given, because some take it for an address:
// Azure's services reply to it. Only termini that stay when the client has gone are known by
// both names, so that two clients do not share a subscription, and by that of the user, so that nobody takes the one of
// somebody else: clients choose their container-id.
func (c *Client) linkName(a *frames.Attach, d Direction, to destination) string {
	whole := a.Name
	if !c.Router {
		whole += "@" + c.name()
	}
	if to.far() || outlives(a, d) {
		return whole
	}
	return c.ownName(a.Name)
}

// ownName returns the name that the client has given a link.
func (c *Client) ownName(name string) string {
	if at := strings.LastIndexByte(name, '@'); at >= 0 && c.Router {
		return name[:at]
	}
	return name
}

var noSeparators = strings.NewReplacer("@", "_", "%", "_")

// mostAliases is how many times a link may get another name because its own is taken. While
// routers do not agree about the way, a link may come by again and again.
const mostAliases = 8
