package transaction

// A state is a stage in the life of a Transaction.
type state uint8

const (
	never      state = iota // marks a forbidden transition
	active                  // it takes work
	failed                  // it can only be rolled back; its work is undone already
	deciding                // the commit is with the coordinator
	completing              // the coordinator has committed, and the work is being completed
	over                    // it has left its table
	stateCount
)

// An event causes a Transaction to change its state. The comments name the method that raises it.
type event uint8

const (
	partFailed  event = iota // Fail
	commitAsked              // Prepare
	committed                // Commit
	completed                // completeNext, when the last Work is done
	rolledBack               // Rollback
	eventCount
)

// transitions gives the next state for each state and event. A missing entry is never, which forbids the event.
var transitions = [stateCount][eventCount]state{
	active: {partFailed: failed, commitAsked: deciding, rolledBack: over},
	failed: {partFailed: failed, commitAsked: failed, rolledBack: over},
	// It is too late to fail, and a second commit is refused.
	deciding: {partFailed: deciding, commitAsked: deciding, committed: completing, rolledBack: over},
	// A committed transaction is completed even if the client or its coordinator link goes.
	completing: {partFailed: completing, commitAsked: completing, committed: completing, completed: over, rolledBack: completing},
	// The coordinator's answer may cross the end of its link.
	over: {partFailed: over, commitAsked: over, committed: over, rolledBack: over},
}

func (s state) String() string {
	return [...]string{"nothing", "active", "failed", "deciding", "completing", "over"}[s]
}

func (e event) String() string {
	return [...]string{"part failed", "commit asked", "committed", "completed", "rolled back"}[e]
}

// step applies the event e, and returns the previous state. A forbidden event is an internal error, which closes the
// connection, and step returns never. The connection is not closed at once, so the transaction ends here: it must not be
// committed without a part of its work.
func (x *Transaction) step(e event) (was state) {
	was = x.state
	if next := transitions[was][e]; next != never {
		x.state = next
		return was
	}
	x.link.Session().Conn().InternalError("event %q is forbidden for a transaction that is %s", e, was)
	if was < completing {
		brokerMayCommit := was == deciding && e != rolledBack && !x.id.Local()
		x.state = over
		x.inDoubt = x.inDoubt || brokerMayCommit
		delete(x.table.open, x.id)
		x.undo()
	}
	return never
}
