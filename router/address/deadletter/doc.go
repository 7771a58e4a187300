// Package deadletter determines where the dead letters of a work queue go. The configuration check and the running router
// both use it, so they agree.
package deadletter
