package rules

// Settings are the settings of an address that make it a certain kind of queue.
type Settings struct {
	// Outlasts lets the messages of a receiver that leaves wait for the next receiver.
	Outlasts bool
	// Redeliver keeps messages until they are settled, and sends them again if their receiver is lost.
	Redeliver bool
	// WorkQueue lets the messages of clients wait for an absent receiver, and retries failed ones. It comes with Redeliver.
	WorkQueue bool
	// SingleActive gives all messages to one receiver in the mesh. It comes with WorkQueue.
	SingleActive bool
	// Exclusive says that the address is a named subscription that admits one worker at a time. No configuration sets it.
	Exclusive bool
	// Groups sends one job of each message group at a time. It comes with WorkQueue, at a balanced address.
	Groups bool
	// AcceptQueued makes a work queue accept a job on arrival.
	AcceptQueued bool
	// AcceptStored makes a work queue accept a job when it is on this router's disk.
	AcceptStored bool
	// Spooled says that the disk has jobs which new ones must not overtake, even without AcceptStored. No configuration sets it.
	Spooled bool
	// RetrySeconds is the least time for which a failing job is retried; 0 for the default.
	RetrySeconds uint32
	// DeadLetter is the address that gets the jobs which end without being processed; empty for none.
	DeadLetter string
}

// AwaitsWorkers reports whether a client's messages wait here for any length of time while there is no receiver. Such an address
// stays full when its last receiver leaves, a new receiver has to expect a backlog at other routers, and a router that shuts down
// can hand its jobs over to it.
func (s *Settings) AwaitsWorkers() bool { return s.WorkQueue }

// RetriesRefusals reports whether a message that its receiver releases or modifies is offered again.
func (s *Settings) RetriesRefusals() bool { return s.WorkQueue }

// RetriesLosses reports whether a message is sent again when the connection to its receiver breaks, however little memory is spare.
func (s *Settings) RetriesLosses() bool { return s.Redeliver || s.WorkQueue }

// RestoresOrder reports whether messages that come back unsent are put in their order of arrival again.
func (s *Settings) RestoresOrder() bool { return s.WorkQueue || s.Outlasts }

// OrdersJobs reports whether a job must not overtake an earlier one, of the whole queue or of its message group.
func (s *Settings) OrdersJobs() bool { return s.WorkQueue && (s.IsSerial() || s.Groups) }

// IsSerial reports whether the address has one worker at a time, and a job that fails or comes back goes ahead of all later ones.
func (s *Settings) IsSerial() bool { return s.SingleActive || (s.Exclusive && !s.Groups) }

// AcceptsOnArrival reports whether the address accepts the jobs of clients in place of a worker. Clients then get credit while
// it has no worker.
func (s *Settings) AcceptsOnArrival() bool { return (s.WorkQueue && s.AcceptQueued) || s.Stores() }

// Stores reports whether the jobs of clients go to the disk.
func (s *Settings) Stores() bool { return s.WorkQueue && (s.AcceptStored || s.Spooled) }

// A Subscription says which kind of subscription to a topic an address stands for.
type Subscription uint8

// The kinds of subscription.
const (
	NoSubscription Subscription = iota
	Unnamed                     // it has no name, and ends when its link detaches; also used for the address of a topic itself
	Shared                      // it has a name, and is neither durable nor declared in the configuration
	Durable                     // it has a name, and is durable, but is not declared
	Declared                    // it has a name, and the configuration of some router declares it
)

// IsNamed reports whether the subscription has a name, and is therefore a work queue.
func (s Subscription) IsNamed() bool { return s >= Shared }

// An Address describes an address at one moment. It is made for each message, and stays in registers only up to four fields.
type Address struct {
	*Settings
	Subscription Subscription
	// Diverts says that a message has other places to go: the address is multicast, or has a fallback, bindings or JMS subscribers.
	Diverts bool
	// HasJobs says that the address may have jobs: it has been given dead letters, lingers without links, or has been a work queue.
	HasJobs bool
}

// KeepsJobs reports whether jobs may wait at the address while it has no receiver.
func (a Address) KeepsJobs() bool { return a.WorkQueue || a.HasJobs }

// Holds reports whether the address protects a client's ordinary messages from a receiver that leaves. It then keeps those that
// it has sent, and lets those that it cannot send wait for the next receiver, for as long as their sender stays.
func (a Address) Holds() bool { return a.Outlasts && !a.WorkQueue && !a.Diverts }

// DecidesWaitPerMessage reports whether some messages of one queue may wait for a receiver while others may not.
func (a Address) DecidesWaitPerMessage() bool { return !a.WorkQueue && (a.HasJobs || a.Outlasts) }
