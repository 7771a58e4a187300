// Package problems decides what is wrong with a router, and describes each problem and its remedy.
//
// Package live takes a Snapshot. Each rule of the table in rules.go is a function of that snapshot, and one loop,
// Tracker.Update, applies the grace periods to the rules' findings, sorts them and truncates the list. Nothing here touches
// a link or an address.
//
// To add a problem, declare its kind in package measure, add its facts to Snapshot, and add a row to the table.
//
// Some rules have exceptions that the guide leaves out, because the problem's own text says what to do:
//
//   - An edge router that may not send to an address reports "No receiver" instead if a receiver at its own site has had
//     messages from the address, since that receiver has probably stopped.
//   - While jobs are within their address's unsettledTimeoutSeconds, a backlog counts as slow workers only if the jobs are short
//     and the workers' router sees the backlog grow.
//   - A dominant sender is reported only while its router sees its messages being finished. An edge router may not see that for
//     pre-settled messages to a very slow subscriber.
//   - While a backlog shrinks, only the router of its senders knows whether they are held back, so that router reports the slow workers.
//   - A topic counts as misspelt if it differs from a subscribed topic by one letter, not the last, in a word of four or more.
//   - A persistent refusal does not count one client's single burst of requests for different addresses. A peer that leaves
//     before it chooses a SASL mechanism is a problem from the third time on. Timeouts are not refusals, except that of an idle
//     receiver.
//   - Only the interior router reports drift from an edge site, or from an edge router under a policy. Sites report drift after
//     5 s. Settings beyond 2 MiB are not compared.
//   - Where problems are folded, the entry of a lost router includes the addresses whose senders began to wait or fail within
//     30 s of the loss.
package problems
