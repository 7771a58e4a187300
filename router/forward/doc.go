// Package forward brings deliveries and destinations together.
//
// An Address is a matchmaker. It owns what waits: a delivery that arrives takes
// a destination with capacity at once or waits, in order; a destination that
// gains capacity takes what waits. Capacity is credit that the receiver gave
// and outgoing bytes below the high mark, so nothing is bound to a receiver
// that cannot take it, and a slow one holds no more than it asked for.
//
//	Receiver ─► resolvers ─► enqueue ─► destination with capacity? ─► its link
//	                            │ none                  ▲
//	                            ▼                       │ Grant, Room, Join
//	                         queues, by priority ────────┘
//
//	address.go      the path of a message, from top to bottom
//	dispatch.go     sorts a batch by address, with the resolvers in anonymous.go, spread.go
//	                (exchanges), publish.go (topics) and fallback.go
//	entry.go        what waits, and how it is dropped
//	waiting.go      the queues (queue.go) and their totals; turns.go chooses among them
//	limits.go       the marks, and the senders that they stop
//	patience.go     receivers that are skipped; patience_streams.go workers that a stream keeps busy
//	returns.go      what comes back after it was bound; rounds.go what workers have refused
//	quota.go        receivers for which no more can be kept
//	vacancy.go      the place of a polling consumer between two polls
//	losses.go       what subscriptions lose
//	treatment.go    how an address is configured, and whom it tells what
//
// Parts of an address, each with fields of its own:
//
//	destinations.go who is there, and whose turn it is; balanced.go and closest.go choose
//	ready.go        receivers here with credit and room: no others are looked at
//	senders.go      who sends, and the gate that keeps them from a full address
//	split.go        a run as single messages
//	multicast.go    a share of each message for all destinations
//	selection.go    their filters; evaluation.go applies them
//	filter_backlog.go
//	                messages that wait for costly filters, which evaluator.go runs outside the
//	                connections; slow_filters.go finds whose they are, and skips them
//	publish_backlog.go
//	                messages that wait for the filters of very many shared subscriptions;
//	                publish_parked.go counts them, and bounds those whose link has left
//	summary.go      tells other routers the filters (demand.go); alternatives.go takes theirs
//	credit_mesh.go      credit that other sluice routers have here, and this one has there
//	side.go         receivers and senders at either end of an edge connection
//	credit_router_index.go the routers that a message may go to, of many
//	credit_edge.go     credit over edge connections; credit_source.go is one incoming link of those, and
//	                credit_source_sums.go their totals
//	credit_watchlist.go    the edge connections that an event concerns; edge_queues.go ranks their queues
//	credit_broker.go       auto-links from brokers, which are metered likewise
//	topics.go       topics and their subscriptions (subscription.go), indexed in group.go
//	implicit.go     an address without a section that has JMS subscribers; publish_implicit.go
//	                is its resolver
//	shared_filter.go
//	                the filter of a shared subscription, at its address
//	replies.go      replies of services, so that no client holds up the others
//
// Around it:
//
//	destination.go  what the address knows of a destination; links.Outlet leads there
//	far.go          receivers at other routers: behind a next hop, or at a partner
//	partner.go      another sluice router, and messages that are sent to it by name
//	exchange.go     what the address hears from partners of credit, and tells them
//	sweep.go        what is done once a second
//	progress_on.go  debug builds check there that nothing waits for a receiver that could take it,
//	                and in credit_check.go that sums and thresholds are right
//	drain.go        when a drain ends
//	discovery.go    senders at an edge router wait until it knows of receivers elsewhere
//	republish.go    messages for its shared subscriptions that an edge router could not send up
//	interest.go     anonymous links that count as senders of an address
//	paused.go       messages of anonymous links that wait for a change of their address
//	upward.go       the address by which one anonymous link sends up from an edge router, and
//	                what its user answers for when it leaves (upward_remainder.go);
//	                upward_reroute.go sends up what has lost its last receiver here
//	total_order.go  streams that wait for their turn among others
//	occupied.go     workers in the middle of a slow stream
//	stall.go        half-sent messages that block others
//	preview.go      where a message would go, for "sluice trace"
//	measure.go, stats.go, backlogs.go
//	                what management and metrics show
//
// The most urgent delivery goes first, then that of the router which has had least, then
// the oldest. An Address over its high mark closes its gate: senders get no new credit
// until it is below the low mark.
//
// An Address is guarded by its own lock. Package links has the order of all locks, and
// the words that are not those of the specification.
package forward
