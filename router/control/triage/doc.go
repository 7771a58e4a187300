// Package triage turns the problem reports of all routers into the list that an operator reads. "sluice stat" calls it
// directly, and the console through the management operation GET-PROBLEM-GROUPS. There are three steps:
//
//	Sort        puts the worst report first
//	RootCauses  removes the reports that repeat a cause, or that another report explains
//	Entries     groups the reports of each cause with their effects, and folds many similar groups into one entry
//
// Each step depends only on its input, and takes O(n log n) time at most.
package triage
