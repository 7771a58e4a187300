package credit

// A ledgerHere is the credit that another router has here, for its messages to
// receivers of this one. Supply keeps it.
type ledgerHere struct {
	router *Router

	number                           uint64
	granted, arrived, returned, used uint32 // totals of the ledger; used is what the router says
	told                             uint32 // as much of granted as it has been told
	serial                           uint32 // of the last Need

	want     uint32 // messages that wait there beyond what it has been granted
	idle     uint32 // credit that it does not need
	guests   int32  // messages that wait here
	at       int32  // in the heap, 0 if it is not there
	priority uint8
	stored   bool // see Need
	burst    bool // several of its messages have come without credit since none waited

	listAt, replyAt, idleAt, timerAt int32 // in the collections of Supply

	presence  presence
	reply     reply
	confirmed bool // the router has named the ledger
	overtaken bool // its last Need was late

	turn   int64  // messages that it has had: taken, waiting here or granted
	heard  int64  // when it has given the last sign of life
	missed int64  // since when the messages that it has sent and that have not come are the same; 0 if all have
	answer int64  // when its last Need is answered at the latest
	recall repeat // runs while the router is asked to return what it does not need
}

// A needKind is how a Need relates to the ledger.
type needKind uint8

const (
	currentNeed needKind = iota // it continues the ledger
	staleNeed                   // it belongs to an earlier ledger
	lateNeed                    // a later Need has overtaken it
	openingNeed                 // it begins a new ledger
)

// maxSerialGap is how far apart two Needs of one LedgerThere are at most, after others were lost or overtaken.
const maxSerialGap = 1024

// classify begins a new ledger whenever a Need may come from another LedgerThere, whose serials are in no order with
// this one's. That costs a round trip. Taking it for late would stop the address, so no two in a row count as late.
func (a *ledgerHere) classify(n Need) needKind {
	follows := n.Serial-a.serial <= maxSerialGap
	precedes := !follows && a.serial-n.Serial <= maxSerialGap
	switch {
	case a.number == 0, n.Ledger > a.number:
		return openingNeed // this router has forgotten the ledger
	case n.Ledger == 0 && (a.confirmed || a.arrived > 0):
		return openingNeed // the other one has
	case n.Ledger != 0 && n.Ledger < a.number:
		return staleNeed
	case n.Ledger != 0 && precedes && !a.overtaken:
		return lateNeed
	case follows && int32(n.Returned-a.returned) >= 0:
		return currentNeed
	}
	return openingNeed
}

// out is the credit that the router may still use.
func (a *ledgerHere) out() int { return max(int(int32(a.granted-a.arrived-a.returned)), 0) }

// expected is how many messages the router has for the receivers here, waiting or on their way.
func (a *ledgerHere) expected() int { return int(a.want) + max(a.out()-int(a.idle), 0) }

// bursting is how many of the router's messages wait here as part of a burst, or behind one.
func (a *ledgerHere) bursting() int {
	if !a.burst {
		return 0
	}
	return int(a.guests)
}

// served is the turn of the router's messages that wait here.
func (a *ledgerHere) served() int64 { return a.turn - int64(a.out()) - int64(a.guests) }

// miss notes whether messages are on their way that the router has sent.
func (a *ledgerHere) miss(now int64) {
	if a.missed = 0; int32(a.used-a.arrived) > 0 {
		a.missed = now
	}
}

// busy tells whether the router has credit or messages here, or waits for either or for a
// word.
func (a *ledgerHere) busy() bool {
	return a.out() > 0 || a.want > 0 || a.guests > 0 || a.missed != 0 || a.reply != noReply
}
