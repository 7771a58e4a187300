package credit

// A ledger has states of two kinds, and the tables here say what follows an event in
// each of them. What is not there changes nothing.

// News is whether a router has to be told what waits here.
type news uint8

const (
	quiet     news = 1 + iota // it knows enough
	doubtful                  // it may know too little, which Demand.Tell finds out
	due                       // it is told
	returning                 // it is told, and gets back the credit that is not needed here
)

// Standing is what a router is to the messages that wait here.
type standing uint8

const (
	serving  standing = 1 + iota // it may be asked for credit
	relieved                     // others are asked in its place, and it is told so
	away                         // it has no receivers any more
)

// A thereEvent is what happens to a LedgerThere.
type thereEvent uint8

const (
	outdated   thereEvent = iota // other messages wait than the router believes
	sufficient                   // the router knows enough after all
	unanswered                   // the router has not answered in time
	recalled                     // it wants credit back
	refunded                     // it gets credit back without having asked
	replaced                     // it has given nothing, and others are asked
	emptied                      // it has lost its receivers, and gets its credit back
	lost                         // likewise, and need not know; or it cannot be reached
	told                         // it has been told all
)

var newsAfter = [...][returning + 1]news{
	outdated:   {quiet: doubtful},
	sufficient: {doubtful: quiet},
	unanswered: {quiet: due, doubtful: due},
	recalled:   {quiet: returning, doubtful: returning, due: returning},
	refunded:   {quiet: due, doubtful: due},
	replaced:   {quiet: due, doubtful: due},
	emptied:    {quiet: due, doubtful: due, returning: due},
	lost:       {doubtful: quiet, due: quiet, returning: quiet},
	told:       {doubtful: quiet, due: quiet, returning: quiet},
}

var standingAfter = [...][away + 1]standing{
	replaced: {serving: relieved},
	emptied:  {serving: away, relieved: away},
	lost:     {serving: away, relieved: away},
	told:     {relieved: serving},
}

// Presence is what has been heard of a router that has messages.
type presence uint8

const (
	present presence = 1 + iota
	silent           // it has credit and says nothing: that credit does not count
	gone             // it cannot be reached any more
)

// Reply is whether a router has to be told what it has been granted.
type reply uint8

const (
	noReply    reply = 1 + iota
	replySoon        // it has said what waits there, and is answered before it asks again
	replyAtEnd       // it is told at the end of the batch at hand
)

// A hereEvent is what happens to a ledgerHere.
type hereEvent uint8

const (
	arrived     hereEvent = iota // a message of the router
	needed                       // what the router says of the messages that wait there
	overdue                      // the router has had time enough to say something
	answerable                   // the router has to know of credit, or that it is asked for credit
	answered                     // it has been told
	unreachable                  // there is no way to it
)

var presenceAfter = [...][gone + 1]presence{
	arrived:     {silent: present, gone: present},
	needed:      {silent: present, gone: present},
	overdue:     {present: silent},
	unreachable: {present: gone, silent: gone},
}

var replyAfter = [...][replyAtEnd + 1]reply{
	needed:      {noReply: replySoon},
	answerable:  {noReply: replyAtEnd, replySoon: replyAtEnd},
	answered:    {replyAtEnd: noReply},
	unreachable: {replySoon: noReply, replyAtEnd: noReply},
}

// after is the state that follows s in a row of a table.
func after[S ~uint8](row []S, s S) S {
	if next := row[s]; next != 0 {
		return next
	}
	return s
}
