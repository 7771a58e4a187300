// Package failedjobs gives work queues what they need of their router for the jobs that end without being done: the
// dead-letter address within the job's tenant, a problem, and a line in the log.
package failedjobs
