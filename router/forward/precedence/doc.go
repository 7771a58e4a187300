// Package precedence records which routers have jobs that must go before the later jobs of their queue.
//
// A queue with singleActive or messageGroups keeps each producer's jobs in order, because they wait in one place. A planned stop breaks
// that: the backlog moves to a neighbour, and the producer goes on at the restarted router or at another one. A router therefore makes a
// Claim for each such backlog, first while it stops with it, and then as the neighbour that has taken it over. Other routers accept later
// jobs as usual, but deliver none of the claimed groups until the claim ends (forward/job_precedence.go).
//
// Interior routers announce their claims like candidacies (package election), so routers that do not know claims pass them on. An
// edge router makes none, and its interior router sends it the sum of all claims as a tracking message. Both use the key
//
//	wire.KeyCandidate + "RANK/^GROUPS.FLAGS/" + the key of the address
//
// in which RANK is decimal, and GROUPS and FLAGS are hexadecimal.
package precedence
