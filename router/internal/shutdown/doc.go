// Package shutdown stops a router without losing messages that can still be delivered or saved.
//
// The shutdown begins when the listeners for clients have been closed, and has these phases. Together they take no longer than
// shutdownTimeoutSeconds (timetable.go).
//
//	drain        Senders are asked to drain, and other routers learn that there are no receivers here. Messages in flight get
//	             their outcomes, and each client is disconnected when it has none (connections.go, activity.go,
//	             uploads.go). The jobs that no sender would resend go to a worker, a reader of dead letters or a neighbour
//	             (fate.go, queue.go, jobs.go, held.go, offer.go, neighbour.go).
//	withdraw     Other routers learn that no routes lead through this router, and messages in transit pass.
//	hand over    If jobs are left, the workers give up those that they hold, and the neighbours take all of them. Other
//	             routers inherit the jobs that cannot be taken back from them.
//	disconnect   What is lost is logged (report.go), and the remaining connections are closed.
//
// Each phase ends as soon as it has nothing left to do, so an idle router stops at once. Everything here runs in one goroutine,
// which polls the connections and addresses. The data path knows only that the router is stopping.
package shutdown
