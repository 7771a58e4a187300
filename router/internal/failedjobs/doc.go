// Package failedjobs handles the jobs that a work queue gives up. It finds the dead-letter address within the job's tenant,
// counts the jobs so that they are reported as a problem, and logs them. Package links makes the dead letter itself, and
// package forward queues it.
package failedjobs
