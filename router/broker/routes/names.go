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

// client returns the name of the client that a link from another router belongs to, which is the part of the link's name
// after the last "@". It returns "" if the peer is not a router.
func (c *Client) client(name string) string {
	if !c.Router {
		return ""
	}
	return name[strings.LastIndexByte(name, '@')+1:]
}

// linkName returns the name that a link has at the next hop. Between routers, the name ends in "@" and the client's name. A
// container gets the name that the client has given, because some containers take it for an address: Azure's services reply
// to it. Only a terminus that outlives the client's connection keeps the longer name at the container. The container-id in
// it prevents two clients from sharing a subscription. The user in it prevents one user from taking another's subscription,
// since clients choose their container-id.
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

// mostAliases is how many times a link may get another name because its own is taken. It detects routing loops: while
// routers disagree about the path, a link may pass the same router again and again.
const mostAliases = 8
