package failedjobs

import "sluice/amqp/transport"

// Package forward finds these methods by type assertion (jobLog and deadLetterNamer).
var _ interface {
	KeepsFailing(queue, description string)
	DurableJob(queue string, sender *transport.Conn)
	TargetName(queue, setting string) string
} = (*Handler)(nil)
