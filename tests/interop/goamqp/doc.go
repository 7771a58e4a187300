// Command goamqp is the go-amqp application of TestApplications in tests/java, and the partner of all the others.
package main
