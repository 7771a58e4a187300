// Command jobs is the go-amqp producer and the worker of TestApplications_WorkQueue in tests/java, and of
// TestDefaultsKeepMessages.
package main
