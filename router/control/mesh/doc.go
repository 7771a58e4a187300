// Package mesh speaks the routing protocol between interior routers: who is there, by which paths, and which addresses
// have consumers where. Two halves:
//
// Message is one control message with its typed body. Decode and Append translate it from and to the bytes of a whole
// AMQP message, byte for byte in the form of Qpid Dispatch 1.19, so that meshes may be mixed. Only small deltas have a
// second form, for neighbours that offer it.
//
// Engine is the state machine. Events and the time go in, outputs come out; there is no goroutine, clock, socket or lock.
// Whoever owns it reads control links into Step, calls Tick at Next, and acts upon Ready in order.
//
//	LinkUp, LinkDown ──┐                                ┌──► Send      to a control link
//	Received ──────────┤  ┌──────────────────────────┐  ├──► *Routes   to the data plane, as a pointer to swap
//	LocalAdd,          ├─►│ links → neighbours       │  ├──► RemoteAdd, RemoteRemove   to the address table
//	LocalRemove ───────┤  │   → own link state       │──┼──► RouterGone   a number is free again
//	Tick ──────────────┘  │ link states → paths      │  ├──► Refuse    close a connection
//	                      │ deltas → addresses       │  └──► Notice    for the log
//	                      └──────────────────────────┘
//
// # The protocol
//
//	HELLO   neighbours, each second   I am X in this life, I hear these
//	RA      all, each 30 s            my link state has number n, my addresses have number m
//	LSR     one                       tell me your link state
//	LSU     one                       my neighbours and their costs
//	MAR     one                       tell me your addresses, I know up to number m
//	MAU     all, or one               addresses that came and went, number m; or all there are
//	CFR     one, of sluice            say when my addresses up to number m are in force (confirm.go)
//	CFM     one, of sluice            they are
//
// A router is a neighbour while it says HELLO with this router in its list. Several links to it are one neighbour.
// Paths are shortest paths over all link states. All routers break ties alike, and so each can tell which routers' messages
// may pass through it on their way to which others: the valid origins.
//
// # Rules for the data plane
//
// Routes holds exactly the routers that have a path. It never changes once it was handed out. The numbers of
// routers stay the same for as long as a router is known, and are given away again only after RouterGone, which comes
// behind a Routes without it; there may be any number of them.
//
// An address of a remote router is shown, by RemoteAdd, while there is a path and the router has confirmed since the path
// was found that what is known is current. The moment there is no path, all its addresses are taken away by RemoteRemove,
// and are kept here: when the path is back, an RA with the same number shows them again, and otherwise a MAR brings those
// that there are now. RemoteLSMaxAge after a router was heard last all of it is forgotten.
//
// A router that has lost its path is on the list of Lost until it is back, or until Forget. One whose last link state names no
// peers was stopped in order (Leave), and is on the list of Stopped instead.
//
// Keys of all announced classes are shown, those of link routes (C, D, E, F) too.
//
// # Compared with Qpid Dispatch 1.19
//
// This package does some things otherwise than Qpid Dispatch 1.19, which does not mind:
//
//   - There, addresses of dead routers stay for a minute. Here they go with the path.
//   - There, a router that waits for the answer to a MAR applies whatever deltas come. Here nothing is applied that does
//     not fit, and the question is repeated.
//   - There, floods multiply on cyclic graphs. Here each is passed on once, to all neighbours, so that it arrives even while
//     trees are in flux; only deltas take a tree, and only while the paths are settled (tree.go). A flood is passed on a
//     second time only when a copy comes by a way shorter by two, because 1.19 drops messages that have passed more routers
//     than its radius plus one.
//   - There, everything takes whole seconds. Here a change of links is told after 5 ms, and one of addresses after 20 ms.
//     1.19 takes messages at any time.
//   - There, a router that joins learns of the others by their next RAs. Here the neighbour passes their last ones on.
//   - There, each router asks each other one for its link state after a change. Here the LSU is sent unasked, nearest
//     first, and the RA comes behind: a router that has the LSU does not ask. 1.19 takes an LSU without having asked.
//   - There, only a router itself tells its link state. Here whoever passes on a question answers it, if it knows the answer,
//     and a router that comes gets the link states of all others from its neighbour.
//   - There, each router asks each other one for its addresses. Here an LSU names them, if they are few. 1.19 ignores that.
//   - There, an LSU may have the number 0, which nobody takes. Here numbers begin at 1.
//   - There, an LSR is sent for each copy of an RA. Here it is sent for news only, and again only without an answer.
//   - There, a MAR from a router that knows all gets no answer. Here the answer is an RA, which confirms it.
//   - There, parallel connections flap. Here they are a set.
//   - There, a duplicate id is only logged. Here both ends of a link refuse it, and a neighbour of two refuses the newer.
//     Another life on another link is a duplicate only if the first still says HELLO; otherwise the router has restarted,
//     and is believed after one and a half HELLO intervals.
//   - There, a restart within the second is not noticed. Here an instance may be as fine as its owner likes, and 1.19 takes
//     any integer. Numbers that go back for longer than a late copy can take are a restart, too, of a router whose instance
//     is in seconds.
//   - There, a mesh has up to 128 routers, and a MAU any size. Here the number of routers is not limited, and the size of
//     deltas is.
//
// # More to do than time
//
// Hundreds of routers that start together on few processors are all late with everything. Each thing that is late must not
// make more work, or it never ends:
//
//   - The owner hands over all that has come in (Take), HELLOs first, and then lets the Engine act once (Tick).
//   - Whatever comes from a neighbour shows that it lives. An Engine whose own Tick is late gives its neighbours that time.
//   - What each change asks for is done at a pace: at once after a calm, and then at times that grow with the number of
//     routers and with how late this one is.
//   - A flood that comes late is not passed on again, and a question is not repeated while its answer may be under way.
//   - Where there are more than 32 routers, an RA without news travels together with HELLOs.
//
// # Bounds
//
// Config limits routers, peers, addresses and the lengths of ids and keys. What is beyond is left out, with a Notice.
// Addresses are left out only until there is room, and Omitted counts them meanwhile. Those of other routers also need
// memory (SetBudget), and the router that has the most goes without first (package quota). A message that is
// malformed is dropped, with a Notice.
// The memory of floods is bounded for each router. A hostile router within these bounds can lie
// about itself, as in any link-state protocol; connections between routers are to be authenticated.
package mesh
