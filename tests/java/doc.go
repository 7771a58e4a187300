// Package java tests routers with the real Artemis, Qpid JMS, pooled-jms and
// Spring Boot. The scenarios in src/main/java are ordinary JMS programs that
// report what they see. Each runs against the broker directly and through
// routers, and the reports may differ only as deploy/guide/java.md says.
//
//	go test ./tests/java -v -run 'TestScenarios/txMove-routed-waypoint/mesh'
//
// "make test-deps" fetches the libraries of pom.xml into .tools/java.
//
// TestApplications takes Spring JMS, Camel, Quarkus, Proton, rhea and go-amqp through restarts and other ordinary
// events. The last three applications are in tests/interop. It runs only as a make target, which also builds Quarkus:
//
//	make test-applications ARGS='-run TestApplications/mesh-linkRoute/broker'
//
// The flags -java.log and -java.timeout help with a failing scenario. With SLUICE_FULL=1, the tests named ExactlyOnce
// move 10,000 messages while each process is killed, and -bench Send compares throughput with a direct connection.
// Scenarios need JDK 25 or later, and every javac warning is an error.
package java
