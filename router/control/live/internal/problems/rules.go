package problems

import (
	"time"

	"sluice/router/control/measure"
)

// A rule finds problems of one kind.
type rule struct {
	kind    measure.ProblemKind
	grace   func(*Snapshot) time.Duration // how long a finding must last to become a problem; nil for no delay
	find    func(*Snapshot) []finding
	heading string // the problem's name replaces %s or %q

	// If a rule has more than maxListed problems, one summary replaces the rest. Its text is their number followed by
	// others, in which the router's ID replaces %s, and its command is seeAll. If others is empty, all problems are listed.
	others, seeAll string
	offline        bool // seeAll reads files, so it cannot be directed at a router
	oldestFirst    bool // the oldest are listed, rather than the first that find returns
}

func shortGrace(*Snapshot) time.Duration { return 10 * time.Second }

// stuckGrace is the grace period for conditions that occur now and then wherever senders are faster than receivers.
func stuckGrace(s *Snapshot) time.Duration { return max(s.StuckAfter, shortGrace(s)) }

var rules = []rule{
	// router.go
	{kind: measure.Crashed, find: crash, heading: "Router %s crashed"},
	{kind: measure.FailedReload, find: failedReload, heading: "Reload of router %s failed"},
	{kind: measure.UnconfinedTenant, find: unconfinedTenants, heading: "Router %s does not confine its tenants"},
	{kind: measure.IgnoredVhosts, find: ignoredVhosts, heading: "Router %s ignores its access rules"},
	{kind: measure.ShortMemory, find: shortMemory, heading: "Router %s is short of memory"},
	{kind: measure.CertificateEnds, find: certificates, heading: "Certificate of sslProfile %q needs attention"},

	// spool.go
	{kind: measure.Spool, find: failingSpool, heading: "The disk of router %s fails"},
	{
		kind: measure.Spool, grace: shortGrace, find: fullSpools, heading: "The spool has no room for %q",
		others: "other queues have no room in the spool of router %s", seeAll: seeQueues,
	},
	{kind: measure.Spool, find: nearlyFullSpool, heading: "The spool of router %s is nearly full"},
	{kind: measure.Spool, find: damagedSpool, heading: "The spool of router %s is damaged"},
	{
		kind: measure.Spool, grace: shortGrace, find: orphanedQueues, heading: "Stored jobs of %q have no queue",
		others: "other addresses have stored jobs and no queue at router %s", seeAll: seeQueues,
	},
	{kind: measure.Spool, find: abandonedSpools, heading: "Stored jobs of router %s are abandoned"},

	// refusals.go
	{
		kind: measure.ClosedForMemory, find: closedForMemory, heading: "Client closed for lack of memory",
		others: "other clients were closed for lack of memory at router %s", seeAll: seeRefusals,
	},
	{
		kind: measure.IdleReceiver, find: idleReceivers, heading: "Receiver of %q closed as idle",
		others: "other addresses had receivers closed as idle at router %s", seeAll: seeRefusals,
	},
	{
		kind: measure.RefusedLogin, find: refusedLogins, heading: "Login refused",
		others: "other users and hosts cannot log in at router %s", seeAll: seeRefusals,
	},
	{
		kind: measure.PersistentRefusal, find: persistentRefusals, heading: "Refusals persist",
		others: "other rules keep refusing peers at router %s", seeAll: seeRefusals,
	},

	// neighbours.go
	{kind: measure.LostRouter, find: lostRouters, heading: "Router %s is lost"},
	{kind: measure.NoUplink, grace: shortGrace, find: noUplink, heading: "Edge router %s has no uplink"},
	{kind: measure.FailingConnector, find: failingConnectors, heading: "Connector %s is failing"},
	{kind: measure.FailingAutoLink, find: failingAutoLinks, heading: "Auto-link for %q is refused"},
	{kind: measure.BrokerLimit, find: brokerLimits, heading: "Broker %s is at a limit"},
	{
		kind: measure.FlappingConnection, find: flappingConnections, heading: "Flapping connection %s",
		others: "other connections of router %s are flapping", seeAll: "sluice stat log",
	},

	// sites.go
	{kind: measure.CertificateEnds, find: unsavedCRL, heading: "Site %s cannot store revocations"},
	{
		kind: measure.CertificateEnds, find: overdueClients, heading: "Client %s has not renewed its certificate",
		others: "other clients have not renewed their certificates at site %s", seeAll: seeMesh, offline: true,
	},
	{
		kind: measure.UnreachableSite, find: unreachableSites, heading: "Site %s is unreachable",
		others: "other sites cannot be reached from router %s", seeAll: "sluice stat network",
	},
	{
		kind: measure.OutdatedConfiguration, find: outdatedSites, heading: "Site %s has an outdated mesh configuration",
		others: "more sites do not have the newest mesh configuration", seeAll: "sluice stat general --all",
	},

	// drift.go
	{
		kind: measure.AddressDrift, find: driftedSettings, heading: "Routers disagree about %q",
		others: "more settings differ between this router and its neighbours", seeAll: seeSections,
	},

	// limits.go
	{kind: measure.AddressLimit, find: addressLimits, heading: "Router %s is at an address limit"},

	// senders.go
	{
		kind: measure.ShortMemory, find: jobOwners, heading: "Jobs fill the memory of router %s",
		others: "other users are held back for their jobs at router %s", seeAll: seeAddresses,
	},

	// subscriptions.go
	{
		kind: measure.AbsentSubscription, grace: shortGrace, find: absentSubscriptions, heading: "Subscription %q has no worker",
		others: "other subscriptions have no worker, and their messages wait at router %s",
		seeAll: seeSubscriptions, oldestFirst: true,
	},

	// no_receivers.go
	{
		kind: measure.NoReceivers, grace: shortGrace, find: noReceivers, heading: "No receiver for %q",
		others: "other addresses have no receiver, and their senders wait at router %s",
		seeAll: seeAddresses, oldestFirst: true,
	},
	{
		kind: measure.NoReceivers, grace: shortGrace, find: fetchedBacklogs, heading: "A broker's messages wait at %q",
		others: "other addresses have no receiver for a broker's messages at router %s",
		seeAll: seeAddresses, oldestFirst: true,
	},

	// senders.go
	{
		kind: measure.FullAddress, grace: stuckGrace, find: fullAddresses, heading: "Senders to %q are blocked",
		others: "other addresses are full at router %s", seeAll: seeAddresses, oldestFirst: true,
	},
	{kind: measure.FullAddress, find: fullSessions, heading: "Senders to %q are blocked"},
	{
		kind: measure.DominantSender, grace: stuckGrace, find: dominantSenders, heading: "One sender dominates %q",
		others: "other senders congest addresses at router %s", seeAll: seeStuckLinks, oldestFirst: true,
	},
	{
		kind: measure.UnsettledLimit, find: unsettledLimits, heading: "Too many unsettled messages",
		others: "other links at router %s have reached their limit of unsettled messages", seeAll: seeLinks,
	},

	// receivers.go
	{
		kind: measure.StuckReceiver, find: stuckReceivers, heading: "Stuck receiver on %q",
		others: "other clients keep messages waiting at router %s", seeAll: seeStuckLinks, oldestFirst: true,
	},
	{
		kind: measure.SlowSubscriber, find: slowSubscribers, heading: "Slow subscriber on %q",
		others: "other subscriptions at router %s slow down their publishers", seeAll: seeStuckLinks,
	},
	{
		kind: measure.SlowSubscriber, find: heldQueues, heading: slowWorkersHeading,
		others: "other queues hold back their senders at router %s", seeAll: seeStuckLinks,
	},
	{
		kind: measure.RedeliveryQuota, find: fullQuotas, heading: "Redelivery quota of %q is full",
		others: "other addresses at router %s wait for receivers to settle", seeAll: seeAddresses,
	},

	// groups.go
	{
		kind: measure.StuckGroup, find: stuckGroups, heading: "A message group of %q is stuck",
		others: "other workers hold up message groups at router %s", seeAll: seeTraffic, oldestFirst: true,
	},

	// failures.go
	{
		kind: measure.FailingMessages, find: failingMessages, heading: "Messages to %q keep failing",
		others: "other addresses at router %s have messages that keep failing", seeAll: seeTraffic, oldestFirst: true,
	},

	// streams.go
	{
		kind: measure.WaitingStream, find: stalledStreams, heading: "Large message is stalled",
		others: "other large messages wait at router %s", seeAll: seeStuckLinks, oldestFirst: true,
	},

	// topics.go
	{kind: measure.UnmatchedTopic, grace: shortGrace, find: unmatchedTopics, heading: "Topic %q may be misspelt"},
	{kind: measure.NoTopicSupport, find: routersWithoutTopics, heading: "Router %s does not support topics"},
	{
		kind: measure.RefusedTopic, find: refusedTopics, heading: "Uplink refuses topic %q",
		others: "other topic links of edge router %s are refused", seeAll: "sluice stat log edge:",
	},
	{
		kind: measure.SlowFilters, find: slowFilters, heading: "Slow filters on %q",
		others: "other connections at router %s have filters that do not keep up", seeAll: seeSubscriptions,
	},
	{
		kind: measure.SubscriptionLoss, find: subscriptionLosses, heading: "Subscription %q lost messages",
		others: "other subscriptions have lost messages at router %s", seeAll: seeSubscriptions,
	},
	{
		kind: measure.DeadLetters, find: deadLetters, heading: "Jobs of %q have become dead letters",
		others: "other work queues have dead letters at router %s", seeAll: seeTraffic,
	},
	{
		kind: measure.GivenUpJobs, find: givenUpJobs, heading: "Work queue %q gave up jobs",
		others: "other work queues have given up jobs at router %s", seeAll: seeTraffic,
	},

	// spelling.go
	{
		kind: measure.FilterMistake, find: filterMistakes, heading: "Likely mistake in a filter on %q",
		others: "other filters have a likely mistake at router %s", seeAll: seeLinks,
	},
	{
		kind: measure.WrongSpelling, find: wrongSpellings, heading: "Another product's syntax in %q",
		others: "other addresses are spelled as for another product at router %s", seeAll: seeLinks,
	},
	{
		kind: measure.WrongSpelling, grace: shortGrace, find: missedRoutes, heading: "Queue %q misses its link route",
		others: "other queues miss their link routes at router %s", seeAll: seeLinks,
	},

	// distribution.go
	{
		kind: measure.WrongDistribution, grace: literalGrace, find: wildcardsWithoutTopics,
		heading: "Wildcard %q needs a topic",
		others:  "other wildcards at router %s are outside any topic", seeAll: seeAddresses,
	},
	{
		kind: measure.WrongDistribution, find: wrongDistributions, heading: "Wrong distribution for %q",
		others: "other addresses at router %s have a pending change, " +
			"or not the distribution that their receivers expect",
		seeAll: seeAddresses,
	},
}
