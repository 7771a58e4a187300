// Package guarantees tests the delivery and flow control guarantees as one matrix. Each
// scenario is written once and runs against real routers with default limits, on fake
// time, for every path, message size, settlement mode and round-trip time. A cell is
// named Scenario/path/size/settlement/rtt:
//
//	go test ./tests/guarantees -run 'TestMatrix/Poll/edge-down/small/unsettled/100ms'
//
// Every run ends with a ledger check: each message was delivered once, or its sender was
// told, or it is counted as dropped exactly once. The clients also fail a run in which a
// router lowers their credit limit or exceeds the credit that they granted.
//
// TestRandom runs seeded sequences of the same events; -seeds sets how many. A seed fixes
// the events, but not the scheduling of goroutines.
//
// Cells in knownFailures are skipped with their reason; -known runs them too.
package guarantees
