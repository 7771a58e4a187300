// Package drift finds neighbouring routers that disagree about the distribution or phases of an address.
// In a connected mesh, every disagreement shows on at least one connection.
//
// Each router announces a digest of its rules in the open property sluice.rules. It sends the rules
// themselves only if the digests differ, or when its own changes: as a JSON string, on a short-lived
// link with the target $sluice.rules. Peers without the property are not compared.
//
// The Monitor's lock is a leaf: it may be taken under that of a connection.
package drift
