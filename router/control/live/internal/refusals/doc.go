// Package refusals records a router's recent refusals: which peer was refused, what it asked for, how often, and by which
// rule.
//
// Peers choose the names, so the record is bounded in three ways. Texts are truncated. One source (a host, or a user at a
// host) has only a few rows, so that it cannot displace the others. And each kind of refusal has at most maxRows rows. An
// evicted row is added to a summary row for its rule (Refusal.Others). Rows with repeated refusals are evicted later than
// rows with a single burst.
//
// Package server reports the refusals, and package problems decides which of them need attention.
package refusals
