// Package refusals keeps the record of what a router has refused lately: who, what, how often, and by which rule.
//
// Peers choose the names, so the record is bounded in three ways. Texts are cut. One source has only a few rows, so
// that it cannot displace the others. And each kind has at most maxRows. A row that has to go is added to one that
// sums "others" of its rule, and rows that have been refused repeatedly go last.
//
// Package server reports the refusals, and package problems decides which of them need attention.
package refusals
