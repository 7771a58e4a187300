// Package guarantees tests the delivery and flow control guarantees as one matrix. Each
// scenario is written once and runs against real routers with default limits, on fake
// time, for every path, message size, settlement mode and round-trip time. A cell is
// named Scenario/path/size/settlement/rtt:
//
//	go test ./tests/guarantees -run 'TestMatrix/Poll/edge-down/small/unsettled/100ms'
//
// Every run ends by accounting for each message: it was delivered once, or its sender was notified of the failure, or it is
// counted as dropped exactly once. The clients also fail a run in which a router lowers their credit limit or exceeds the
// credit that they granted.
//
// TestRules checks that a mesh behaves like one router: each rule for waiting messages holds wherever the clients are,
// and whatever the messages wait for. Its cells are named Rule/placement/kind/sender/settlement/wait. It runs a sample
// of them, unless SLUICE_FULL is set or the pattern has a slash:
//
//	go run ./tests/replay ./tests/guarantees -run 'TestRules/TTL/////broker-away'
//
// When you add a reason for messages to wait, add it to the variable places (rules_places_test.go).
//
// TestRandom runs seeded sequences of the matrix's events, on each path and at many sites; -seeds sets how many.
//
// TestMixed combines all features. Each seed generates a random plan (mixed_features_test.go): a topology, kinds of addresses,
// messages, slow clients, faults and the age of the routers. In the first 14 seeds, every two features meet
// (mixed_pairs_test.go). A phase without faults ends the run. Every message is then checked (mixed_checks_test.go), and the
// routers must be as they were at the start (mixed_census_test.go). With -v, the test counts the messages that each known
// exception has exempted from the checks (mixed_exceptions_test.go). To run 200 seeds with two features, and to replay one
// seed:
//
//	go run ./tests/replay ./tests/guarantees -v -run 'TestMixed$' -mixed.seeds=200 -mixed.with=files,memory-limit
//	go run ./tests/replay ./tests/guarantees -run 'TestMixed$' -mixed.first=17 -mixed.seeds=1
//
// TestLasting checks what each kind of subscription guarantees through deployments, cuts, stops and crashes. The table is in
// lasting_checks_test.go. With -v, the test counts the missed events by the reason that excuses them. A single seed that fails also
// logs its events and the routers' warnings:
//
//	go run ./tests/replay ./tests/guarantees -v -run 'TestLasting$' -lasting.seeds=1000
//	go run ./tests/replay ./tests/guarantees -run 'TestLasting$' -lasting.first=17 -lasting.seeds=1
//
// TestRandomGroups does the same for the order and the exclusion of message groups, with -groups.seeds and -groups.first.
//
// Cells in knownFailures are skipped with their reason, and so are the checks in
// deferredChecks; -known runs them too.
//
// Add a new kind of address to mixed_plan_test.go, a new feature to plan.features and its random events to mixed.stir, and a
// short scenario with its own clients to mixed_probes_test.go.
package guarantees
