// Package subscription names and matches wildcard, shared and implicit subscriptions to topics. It has no locks, goroutines
// or I/O.
//
// The receivers of a subscription attach to a hidden address whose name encodes its Spec. Routers
// announce that address like any other, so each one knows the subscriptions of the whole mesh.
//
// The name is _$sluice.1/s/ and, in base64url, five AMQP binaries: tenant, pattern, share name, container-id and
// filter. A filter that does not fit, or that an older release would refuse, is replaced by a placeholder (filter.go),
// and travels as the summary of the hidden address.
package subscription
