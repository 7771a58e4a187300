// Package confirm has the wire format in which either end of an edge connection asks the other to confirm new
// subscriptions (links/fence.go). The question is an unsettled message, and its outcome is the answer.
//
// Announcements pass through the control plane of each router, so a message could overtake them. The questions are:
//
//   - From an edge router: a message to Target, with the address as a binary value. It follows the attaches and
//     summaries. The interior router answers when it has asked as for a client of its own.
//   - To an edge router: a tracking message with the key Marker. It follows the summaries and other tracking messages,
//     and is answered when the edge router has acted on those.
//   - Between interior routers: CFR and CFM of package mesh.
//
// The first two need the capability sluice.topics. An interior router that answers announces the address
// _$sluice.1/c/ID.
package confirm
