// Package indexed has collections that let an event visit only the peers that it concerns. A member of a Heap or a
// Set stores its own position, so it can be moved or removed without a search. A position is 0 for a non-member.
//
// The zero values are empty. Nothing here has a lock.
package indexed
