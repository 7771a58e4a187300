// Command goamqp is the go-amqp application of TestApplications in tests/java. It is also the counterpart with which each
// library's application exchanges messages.
package main
