package stat

import "cmp"

var config = &View{
	Name: "config", Also: []string{"configuration"}, About: "listeners, connectors, config-addresses, linkroutes, ssl-profiles and log-modules together",
	parts: []*View{listeners, connectors, configAddresses, linkRoutes, sslProfiles, logModules},
}

var listeners = &View{
	Name: "listeners", Also: []string{"listener"}, About: "ports on which the router accepts connections",
	title: "Listeners", typ: "listener", names: []string{"name", "host"}, order: []string{"name"},
	few: []string{"name", "host", "port", "role", "http", "tls", "auth", "sasl"},
	columns: []Column{
		of(text, "name", "name").cut(16),
		of(text, "host", "host").cut(12),
		of(text, "port", "port"),
		of(text, "role", "role"),
		of(flagged, "http", "http").rank(1),
		of(text, "tls", "sslProfile").cut(8),
		of(flagged, "tls-only", "requireSsl").rank(2),
		of(flagged, "auth", "authenticatePeer").rank(1),
		of(text, "sasl", "saslMechanisms").cut(9).rank(2),
		of(count, "cost", "cost").rank(4),
		of(count, "capacity", "linkCapacity").rank(5),
		of(age, "idle", "idleTimeoutSeconds").unlessZero().rank(5),
		of(size, "frame", "maxFrameSize").rank(6),
		of(text, "strip", "stripAnnotations").onlyWide(),
		of(size, "session", "sessionBytes").onlyWide(),
		of(size, "link", "linkBytes").onlyWide(),
		of(size, "high", "outgoingHighBytes").onlyWide(),
		of(size, "low", "outgoingLowBytes").onlyWide(),
		of(size, "max-message", "maxMessageSize").unlessZero().onlyWide(),
	},
}

var connectors = &View{
	Name: "connectors", Also: []string{"connector"}, About: "routers and brokers that the router connects to, and whether they are connected",
	title: "Connectors", typ: "connector", names: []string{"name", "host"}, order: []string{"name"},
	few: []string{"name", "host", "port", "role", "tls", "status", "message"},
	columns: []Column{
		of(text, "name", "name").cut(16),
		of(text, "host", "host").cut(12),
		of(text, "port", "port"),
		of(text, "role", "role"),
		of(text, "status", "connectionStatus").marks(otherwise("SUCCESS")),
		of(text, "message", "connectionMsg").wrap(20),
		connectorTLS().cut(8).rank(2),
		of(text, "user", "saslUsername").cut(8).rank(3),
		of(count, "cost", "cost").rank(4),
		of(count, "capacity", "linkCapacity").rank(5),
		of(age, "idle", "idleTimeoutSeconds").unlessZero().rank(5),
		of(text, "proxy", "proxyProfile").onlyWide(),
		of(flagged, "websocket", "websocket").onlyWide(),
		of(text, "failover", "failoverUrls").onlyWide(),
		of(flagged, "verify-host", "verifyHostname").onlyWide(),
		of(size, "frame", "maxFrameSize").onlyWide(),
	},
}

// connectorTLS shows the profile of the innermost TLS layer.
func connectorTLS() Column {
	c := of(text, "tls", "sslProfile")
	c.needs, c.any = append(c.needs, "tunnelSslProfile"), true
	c.value = func(r *Record) any { return words(cmp.Or(r.get("tunnelSslProfile"), r.get("sslProfile"))) }
	return c
}

var configAddresses = &View{
	Name: "config-addresses", Also: []string{"config-address"}, About: "settings of addresses, such as their distribution",
	title: "Addresses", typ: "router.config.address", names: []string{"name", "prefix", "pattern"}, order: []string{"match"},
	columns: []Column{
		made(text, "match", func(r *Record) any {
			if p := r.text("pattern"); p != "" {
				return p
			}
			if p := r.text("prefix"); p != "" {
				return p + " (prefix)"
			}
			return nil
		}, "prefix").cut(16),
		of(text, "distribution", "distribution").formerly("distrib"),
		made(count, "priority", priority, "priority").rank(3).formerly("pri").onlyWide(),
		of(flagged, "waypoint", "waypoint").rank(5),
		made(text, "phases", func(r *Record) any {
			return shown(r.get("ingressPhase")) + "→" + shown(r.get("egressPhase"))
		}, "ingressPhase", "egressPhase").rank(6).onlyWide(),
		of(flagged, "redeliver", "redeliver").rank(1),
		of(age, "unsettled", "unsettledTimeoutSeconds").unlessZero().rank(2).onlyWide(),
		of(age, "patience", "multicastPatienceSeconds").unlessZero().rank(4).onlyWide(),
		of(size, "high", "waitingHighBytes").rank(3),
		of(size, "low", "waitingLowBytes").onlyWide(),
		of(count, "high-count", "waitingHighCount").rank(3),
		of(count, "low-count", "waitingLowCount").onlyWide(),
		of(text, "name", "name").cut(10).rank(7).onlyWide(),
		of(text, "without-receiver", "withoutReceiver").rank(2),
		made(flagged, "work-queue", func(r *Record) any {
			if r.yes("singleActive") || r.yes("messageGroups") {
				return true
			}
			return r.get("workQueue")
		}, "workQueue", "singleActive", "messageGroups").rank(1),
		of(flagged, "single-active", "singleActive").rank(1),
		of(count, "retry-seconds", "retrySeconds").onlyWide(),
		of(text, "dead-letters", "deadLetterAddress").onlyWide(),
		of(text, "accept-when", "acceptWhen").onlyWide(),
		of(size, "whole", "wholeBytes").unlessZero().onlyWide(),
		of(flagged, "groups", "messageGroups").rank(1),
		of(age, "ttl", "ttlSeconds").unlessZero().onlyWide(),
	},
}

var linkRoutes = &View{
	Name: "linkroutes", Also: []string{"linkroute", "link-routes", "link-route"}, About: "addresses whose links the router passes on to a broker, and whether the broker is connected",
	title: "Link Routes", typ: "router.config.linkRoute", names: []string{"name", "prefix", "pattern", "containerId", "connection"}, order: []string{"match", "dir"},
	extra: []string{"via"},
	columns: []Column{
		made(text, "match", func(r *Record) any {
			if p := r.text("pattern"); p != "" {
				return p
			}
			return r.text("prefix") + " (prefix)"
		}, "prefix").cut(16),
		of(text, "dir", "direction"),
		of(text, "status", "operStatus").displays(routeStatus).cut(12).marks(oneOf("inactive")),
		of(text, "container", "containerId").cut(12),
		of(text, "connection", "connection").cut(12),
		of(text, "add", "addExternalPrefix").rank(2),
		of(text, "delete", "delExternalPrefix").rank(2),
		of(text, "name", "name").cut(10).rank(3),
	},
}

// routeStatus says where a link route leads if its broker is not connected to this router.
func routeStatus(r *Record) any {
	if via := r.text("via"); via != "" {
		return "via " + via
	}
	return words(r.get("operStatus"))
}

var autoLinks = &View{
	Name: "auto-links", Also: []string{"autolinks", "auto-link", "autolink", "autoLink"}, About: "links between the router and queues of brokers, and whether they work",
	title: "Auto Links", typ: "router.config.autoLink", names: []string{"name", "address"}, order: []string{"address", "dir"},
	few: []string{"address", "dir", "broker", "queue", "status", "retry", "last-error"},
	columns: []Column{
		of(text, "address", "address").cut(16),
		of(text, "dir", "direction"),
		of(count, "phase", "phase").rank(4),
		made(text, "broker", func(r *Record) any {
			if id := r.text("containerId"); id != "" {
				return id
			}
			return r.get("connection")
		}, "containerId", "connection").cut(12),
		of(text, "queue", "externalAddress").cut(12).rank(2),
		of(text, "status", "operStatus").marks(otherwise("active")),
		of(text, "link", "linkRef").rank(5),
		of(count, "failures", "failureCount").unlessZero().rank(3),
		of(age, "retry", "retrySeconds").rank(3),
		of(text, "last-error", "lastError").wrap(20).marks(some),
		of(flagged, "fallback", "fallback").onlyWide(),
		of(text, "name", "name").onlyWide(),
	},
}

var exchanges = &View{
	Name: "exchanges", Also: []string{"exchange"}, About: "addresses whose messages are forwarded by their subject",
	title: "Exchanges", typ: "router.config.exchange", names: []string{"name", "address"}, order: []string{"name"},
	columns: []Column{
		of(text, "name", "name").cut(12),
		of(text, "address", "address").cut(16),
		of(text, "method", "matchMethod").rank(3),
		of(count, "bindings", "bindingCount"),
		of(text, "alternate", "alternateAddress").cut(12).rank(2),
		of(count, "received", "receivedCount").counting(),
		of(count, "forwarded", "forwardedCount").counting(),
		of(count, "diverted", "divertedCount").rank(1).counting(),
		of(count, "dropped", "droppedCount").counting(),
	},
}

var bindings = &View{
	Name: "bindings", Also: []string{"binding"}, About: "subjects of an exchange, and the address that gets their messages",
	title: "Bindings", typ: "router.config.binding", names: []string{"name", "exchangeName", "nextHopAddress"}, order: []string{"exchange", "key"},
	columns: []Column{
		of(text, "exchange", "exchangeName").cut(12),
		of(text, "key", "bindingKey").cut(16),
		of(text, "to", "nextHopAddress").cut(16),
		of(count, "phase", "nextHopPhase").rank(2),
		of(count, "matched", "matchedCount").counting(),
		of(text, "name", "name").cut(10).rank(1),
	},
}

var sslProfiles = &View{
	Name: "ssl-profiles", Also: []string{"sslprofiles", "ssl-profile", "sslProfile"}, About: "certificates and other settings for TLS",
	title: "SSL Profiles", typ: "sslProfile", names: []string{"name"}, order: []string{"name"},
	columns: []Column{
		of(text, "name", "name").cut(12),
		of(text, "certificate", "certFile").cut(16),
		of(text, "key", "privateKeyFile").cut(16).rank(2),
		of(text, "ca", "caCertFile").cut(16).rank(1).formerly("trusts"),
		of(text, "protocols", "protocols").cut(8).rank(3),
		of(text, "ciphers", "ciphers").cut(10).rank(4),
		of(text, "uid", "uidFormat").rank(5),
	},
}

var logModules = &View{
	Name: "log-modules", Also: []string{"log-module"}, About: "what each part of the router logs, and where",
	title: "Log", typ: "log", names: []string{"module"}, order: []string{"module"},
	columns: []Column{
		of(text, "module", "module"),
		of(text, "enable", "enable"),
		of(text, "output", "outputFile").cut(16),
		of(flagged, "source", "includeSource").rank(1),
		of(flagged, "time", "includeTimestamp").rank(2),
	},
}
