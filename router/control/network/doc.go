// Package network runs the mesh engine for a router.
//
//	trunks ──► events ──► mesh.Engine ──► routing messages ──► trunks
//	addresses ──┘              │
//	                           ├─► paths: the trunk.Picture, the ways of each links.Hop
//	                           └─► remote addresses ─► forward.Address.SetFar
//
// One goroutine, Run, owns the engine, the hops and what is known of remote
// addresses. Everybody else leaves word and goes on: trunks under the locks of
// their connections, addresses under their own. What an address says is kept by
// key, the last word only, so a burst costs no more than the addresses in it;
// routing messages that wait are bounded by the credit of the control links.
//
// Run takes the locks of connections and addresses while it holds none.
//
// Address lists of up to 16 MiB each are received within the greater of 18 MiB and 15% of the memory limit. A router's
// addresses are unknown until its list fits.
package network
