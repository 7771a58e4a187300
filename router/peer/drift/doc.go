// Package drift finds neighbouring routers that disagree about addresses, link routes or policy. In a connected mesh,
// every disagreement shows on at least one connection.
//
// Each router announces a digest of its settings in the open property sluice.settings. It sends the settings
// themselves only if the digests differ, or when its own changes: as a string, on a short-lived link with the target
// $sluice.rules. That is a line of JSON with the address rules, and one with the other sections. A peer without
// the property, such as Qpid Dispatch, is not compared.
//
// An edge router is expected to have its interior router's address settings and link routes. It may have more, and has a
// policy of its own, so policy is sent only between interior routers, with digests in place of names and addresses. The edge
// router of a tenant has only that tenant's settings, without the tenant's prefix.
//
// The Monitor's lock is a leaf: it may be taken under that of a connection.
package drift
