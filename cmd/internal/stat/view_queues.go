package stat

var queues = &View{
	Name: "queues", Also: []string{"queue", "work-queues"}, About: "jobs and workers of each work queue, added up over the whole mesh",
	names: []string{"address"}, order: []string{"queue"}, combine: combineQueues,
	columns: []Column{
		of(text, "queue", "address").cut(16).meaning("Address of the work queue or named subscription, or the prefix or pattern of queues that are not in use."),
		of(count, "waiting", "waiting").meaning("Jobs that wait for a worker, or are on their way to one."),
		of(count, "in-progress", "inProgress").meaning("Jobs that workers have received and not yet settled, including prefetched ones."),
		of(count, "retrying", "retrying").marks(some).meaning("Jobs that have failed, and wait for their next attempt."),
		of(count, "workers", "workers").meaning("Links that receive from the queue, including standbys."),
		of(age, "oldest", "oldestSeconds").meaning("Age of the oldest unfinished job."),
		of(count, "dead-letters", "deadLetters").displays(deadLetters).
			meaning("Jobs of this queue that have become dead letters so far. Unread ones wait in the row of the dead-letter address."),
		of(text, "dead-letters-to", "deadLetterAddress").cut(16).rank(1).meaning("The queue's dead-letter address."),
		of(flagged, "complete", "complete").onlyWide().meaning("Every router of the mesh is included."),
		of(count, "stored", "storedJobs").onlyWide().meaning("Unfinished jobs that are on the disks of routers."),
		of(size, "stored-bytes", "storedBytes").onlyWide().meaning("Disk space that the files of these jobs take."),
	},
}

// deadLetters leaves the cell empty for a queue that has neither dead letters nor an address for them.
func deadLetters(r *Record) any {
	n := words(r.get("deadLetters"))
	if !some(n) && r.text("deadLetterAddress") == "" {
		return nil
	}
	return n
}
