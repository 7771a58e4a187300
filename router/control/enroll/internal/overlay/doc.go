// Package overlay is the control network between the sites of "sluice mesh". It runs over mutual TLS connections
// beside those for AMQP, so policy, address settings and backpressure do not affect it. It does not matter which end
// dialled. The package knows nothing of certificates or files: package enroll authenticates each [Peer].
//
// # Items
//
// An [Item] is signed and numbered data that every site stores, such as the CRL. Neighbours announce their numbers
// when they connect and after each change. A site fetches a newer item from one neighbour at a time, so the item
// crosses one connection for each site.
//
// # Requests
//
// A [Request] for the CA follows a distance vector: interior sites announce their distance from it. Any other request
// is flooded. Each site passes it on once, and the replies return one by one along the tree that this forms. A large
// body is offered first, so that it too crosses only the tree. A branch ends with a frame of its own, so a request
// does not wait for sites that are offline.
//
// # Trust
//
// Interior sites relay, and vouch for the origin of a request and the sender of a reply. They can read and forge
// both, as they can manage every router. Data that needs the CA's authority must be signed, and data that only one site
// may read must be encrypted. Edge sites never relay, send requests only to the CA, speak only in their own name, are
// rate limited, and get secrets only if the [View] says so.
//
// # Frames
//
// A frame is JSON with a four-byte length prefix, followed by the body and the secret whose sizes it states. The first
// frame in each direction has the key "state".
package overlay
