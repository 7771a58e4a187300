package shutdown

// This file chooses a destination for the jobs that no sender will resend. Workers keep a backlog for as long as they are on
// schedule (queue.schedule). The other jobs go to a reader of dead letters or to a neighbouring interior router. Each of these
// gets the jobs that the other does not take, and prefersReader says which comes first.

// A situation is all that the fate of a queue's jobs depends on.
type situation struct {
	stage stage

	edge      bool // this is an edge router
	alone     bool // no other router is connected
	neighbour bool // a connected interior router takes jobs over
	refused   bool // the neighbours have refused jobs, are silent, or cannot take any of the queued jobs
	congested bool // the lines to all neighbours have proved too slow for the unfinished jobs
	searched  bool // the router has had time to learn of the workers and readers behind its neighbours

	ownWorker bool // a worker is a client of this router, or of one of its edge routers
	farWorker bool
	reader    bool // the queue's dead letters have a reader

	behind       bool // more jobs are unfinished than the schedule allows
	overdue      bool // they are behind by more than recallTime
	nearlyOnTime bool // at least three quarters of the jobs that the schedule asks for are finished or gone
	progress     bool // the workers have finished some job
	leaving      bool // the whole backlog has begun to leave
	small        bool // the unfinished jobs of all queues could still cross a slow line

	ordered     bool // the queue has singleActive or messageGroups
	grouped     bool // the queue has messageGroups
	outranked   bool // some of its jobs wait for the backlog of another router, so that no worker here finishes them
	nearest     bool // the queue has the distribution closest
	deadLetters bool // the queue's jobs are dead letters, and its workers are their readers
}

// A share is a part of the jobs.
type share uint8

const (
	none   share = iota
	excess       // the jobs beyond the schedule
	all
)

// A fate holds the actions for a queue's jobs in the current poll.
type fate struct {
	setAside share // as dead letters
	offer    share // to a neighbour
	// takeBack applies to the jobs that workers hold. They return to the queue, from where they can be saved.
	takeBack share
	// recall says that the jobs which have been sent and are unsettled become dead letters.
	recall bool
	// passBacklog says that an edge router sends its queued jobs to an interior router that does not take them over. They wait
	// there only as long as the queue has a worker, so this is the last resort.
	passBacklog bool
}

func decide(s situation) fate {
	if s.stage == final {
		return fate{offer: all}
	}
	f := fate{setAside: s.setAside(), offer: s.offer()}
	// A worker that has finished no job may be running them all at once, so it gets more time.
	judged := s.stage >= late || (s.stage >= middle && s.progress)
	switch {
	case s.timeIsUp() && s.handsOver():
		f.takeBack = all
	case s.timeIsUp():
		f.recall = true
	case judged && !s.small && (f.setAside != none || (f.offer != none && !s.refused)):
		f.takeBack = excess
	}
	f.passBacklog = s.edge && s.farWorker && !s.reader && s.searched && (!s.neighbour || (s.refused && s.stage >= middle))
	return f
}

func (s situation) hasWorker() bool { return s.ownWorker || s.farWorker }

// viaUplink reports whether the jobs of an edge router keep their workers after a handover.
func (s situation) viaUplink() bool {
	prefersOwn := s.nearest && s.ownWorker
	return s.edge && s.farWorker && !prefersOwn
}

// prefersReader reports whether the reader comes before the neighbours. A router cannot tell a restart from the stop of the whole
// mesh, in which only readers save jobs, and need the time of all stops for that.
func (s situation) prefersReader() bool { return s.reader && !s.viaUplink() }

// handsOver reports whether the jobs go to a neighbour. None become dead letters unless the lines are too slow.
func (s situation) handsOver() bool {
	return s.neighbour && !s.refused && (s.leaving || !s.prefersReader())
}

// timeIsUp reports whether the workers lose all their jobs before the last phase, because a reader may need the remaining time.
func (s situation) timeIsUp() bool { return s.reader && s.stage == recalling }

// mayWait reports whether the jobs can stay although they are behind the schedule. Those of the router's own single active worker
// wait longest, because a handover takes back the jobs that it holds.
func (s situation) mayWait() bool {
	if s.reader {
		return s.small && s.stage < middle
	}
	return s.small && (s.stage < recalling || (s.ordered && s.ownWorker))
}

func (s situation) offer() share {
	// A handover takes the jobs out of reach of the router's own workers or readers, or holds up later jobs at all routers.
	// If the whole mesh stops, it also shortens the time of readers and distant workers.
	hasCost := s.ownWorker || s.ordered || s.deadLetters || (s.farWorker && s.stage < middle)
	switch {
	case !s.neighbour:
		return none
	case s.leaving, s.outranked, s.viaUplink() && !s.ordered:
		return all
	case s.prefersReader() && !s.overdue, s.stage < recalling && (!s.searched || (s.prefersReader() && s.small)):
		return none
	case s.timeIsUp():
		return all
	case hasCost && s.mayWait():
		return none
	case !s.hasWorker():
		return all
	case s.ordered && s.ownWorker && s.nearlyOnTime && s.stage < recalling:
		// A handover would stop the worker. The jobs that it leaves need no faster line then than the whole backlog needs now.
		return none
	case (s.ownWorker || s.deadLetters) && !s.ordered:
		return shareIf(s.behind, excess)
	}
	return shareIf(s.behind, all) // the excess alone would overtake the other jobs on its way to the same workers
}

func (s situation) setAside() share {
	switch {
	case !s.reader, s.handsOver() && !s.congested:
		return none
	case !s.hasWorker() && s.alone:
		return all
	case s.mayWait(), s.neighbour && !s.searched && s.stage < middle:
		return none
	case !s.hasWorker():
		return all
	}
	return excess
}

func shareIf(condition bool, part share) share {
	if condition {
		return part
	}
	return none
}
