// Package java tests routers with the real Artemis, Qpid JMS, pooled-jms and
// Spring Boot. The scenarios in src/main/java are ordinary JMS programs that
// report what they see. Each runs against the broker directly and through
// routers, and the reports may differ only as deploy/guide/java.md says.
//
//	go test ./tests/java -v -run 'TestScenarios/txMove-routed-waypoint/mesh'
//
// "make test-deps" fetches the libraries of pom.xml into .tools/java.
package java
