package links

// A copyState says how far a Copy has got on its way to the receiver.
type copyState uint8

const (
	copyNever copyState = iota // marks what cannot happen
	// copyBound: the copy waits, at its address or in the queue of its link.
	copyBound
	// copyBegun: transfers have been written, and there are more to come.
	copyBegun
	// copyBegunSettled: likewise, and they say that the delivery is settled, so that
	// the receiver gives no outcome.
	copyBegunSettled
	// copyCut: the outcome is there before the end of the message. The link aborts
	// the delivery when it is its turn.
	copyCut
	// copySent: nothing more is written, and the receiver has not settled.
	copySent
	// copyOver: all that the copy had taken has been given back.
	copyOver
)

// A copyEvent is what happens to a Copy.
type copyEvent uint8

const (
	wroteFirst        copyEvent = iota // the first transfer, not settled
	wroteFirstSettled                  // the first transfer, settled
	wroteLast                          // the last transfer
	receiverSettled                    // with an outcome; or the router does so in its place
	senderSettled                      // nobody wants an outcome any more
	senderAborted                      // and the link has aborted the delivery
	linkGone                           // nothing more can be written
	receiverLost                       // the link or session has ended, and no outcome will come
	dropped                            // unsent, by the link
	forgotten                          // unsent, by the address
	replaced                           // unsent, by another copy
	returned                           // unsent, and the address takes the message back
	retried                            // likewise, after receiverLost

	// Powers of two, so that looking into the table costs next to nothing.
	copyStateCount = 8
	copyEventCount = 16
)

// copyStates says what follows. What is not there cannot happen.
//
// What a copy has taken depends on its state alone, and end gives back what the
// next state does not need:
//
//	                        bound  begun  cut  sent  over
//	reads the message         x      x     x
//	counts at its outlet      x      x           x
//	in the session's table           x           x          (not if it is sent settled)
var copyStates = [copyStateCount][copyEventCount]copyState{
	copyBound: {
		wroteFirst:        copyBegun,
		wroteFirstSettled: copyBegunSettled,
		senderSettled:     copyBound, // the first transfer will say so
		returned:          copyOver,
		dropped:           copyOver,
		forgotten:         copyOver,
		replaced:          copyOver,
	},
	copyBegun: {
		wroteLast:       copySent,
		receiverSettled: copyCut,          // §2.7.6: at any time
		senderSettled:   copyBegunSettled, // §2.7.5: any transfer may say so
		senderAborted:   copyOver,         // §2.7.5: which settles it
		linkGone:        copySent,         // §2.6.4: the receiver may still settle
		retried:         copyOver,         // the next router has returned it
	},
	copyBegunSettled: {
		wroteLast:       copyOver, // §2.6.12: that is as good as an outcome
		receiverSettled: copyCut,  // it has said that such messages are too large
		senderSettled:   copyBegunSettled,
		senderAborted:   copyOver,
		receiverLost:    copyOver,
		retried:         copyOver,
	},
	copyCut: {
		senderSettled: copyCut,
		senderAborted: copyOver,
		linkGone:      copyOver,
	},
	copySent: {
		receiverSettled: copyOver,
		senderSettled:   copyOver, // §2.6.12: the receiver settles second
		receiverLost:    copyOver,
		retried:         copyOver,
	},
	copyOver: {
		senderSettled: copyOver, // the news was under way
	},
}

func (s copyState) String() string {
	return "a copy that is " + [...]string{"nothing", "bound", "begun", "begun and settled", "cut", "sent", "over"}[s]
}

func (e copyEvent) String() string {
	return [...]string{"first transfer", "first transfer, settled", "last transfer", "receiver settled", "sender settled", "sender aborted",
		"link gone", "receiver lost", "dropped", "forgotten", "replaced", "returned", "retried"}[e]
}

// reads tells whether the copy still reads the message.
func (s copyState) reads() bool { return s <= copyCut }

// counts tells whether the copy counts at its outlet.
func (s copyState) counts() bool { return s != copyCut && s != copyOver }
