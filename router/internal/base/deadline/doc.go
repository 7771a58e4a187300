// Package deadline has the timer for state that is guarded by the lock of one connection.
package deadline
