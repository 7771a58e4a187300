// Package subscription names and matches wildcard, shared and implicit subscriptions to topics. It is pure.
//
// The receivers of a subscription attach to a hidden address whose name encodes its Spec. Routers
// announce that address like any other, so each one knows the subscriptions of the whole mesh.
package subscription
