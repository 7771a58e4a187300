// Package problems decides what is wrong with a router, and describes each problem and its remedy.
//
// Package live takes a Snapshot. Each rule of the table in rules.go is a function of that snapshot, and one loop,
// Tracker.Update, applies the grace periods to the rules' findings, sorts them and truncates the list. Nothing here touches
// a link or an address.
//
// To add a problem, declare its kind in package measure, add its facts to Snapshot, and add a row to the table.
package problems
