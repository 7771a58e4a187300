package relay

// A state is how far one end of a relay has come. This is what each event does in each
// state; a test walks through it:
//
//	                              waiting              joined             finishing
//	far: the peer has attached    joined; near hears   –                  –
//	far: the peer has refused     ended; near refuses  –                  –
//	near: the far end has joined  joined; answered     –                  –
//	the peer has gone             ended; other hears   ended; other hears ended
//	the other end has ended       ended                Receiver: ended    –
//	                                                   Sender: finishing
//	all has been sent             –                    –                  ended
//
// An end that has ended stays so. Where it does so by itself, it detaches its link, or
// refuses that of the peer, with what the other end has heard from its own peer. It may
// still wait for the answer to that detach, or owe one (detach.go).
type state uint8

const (
	waiting   state = iota // for the answer to an attach: the peer's, or this router's
	joined                 // attached by both
	finishing              // the sender has gone; what it has sent before is still written
	ended                  // nothing is left
)
