// Package deadletter says where the dead letters of a work queue go. The check of a configuration and the running router
// both ask it, so they agree.
package deadletter
