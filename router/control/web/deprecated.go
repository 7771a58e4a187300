package web

import (
	"sluice/amqp/transport"
	"sluice/router/control/measure"
)

// Address is the former name of measure.Address.
//
// Deprecated: Use [measure.Address].
type Address = measure.Address

// Class is the former name of measure.Class.
//
// Deprecated: Use [measure.Class].
type Class = measure.Class

// Edge is the former name of measure.Edge.
//
// Deprecated: Use [measure.Edge].
type Edge = measure.Edge

// MemoryPart is the former name of measure.MemoryPart.
//
// Deprecated: Use [measure.MemoryPart].
type MemoryPart = measure.MemoryPart

// Mesh is the former name of measure.Mesh.
//
// Deprecated: Use [measure.Mesh].
type Mesh = measure.Mesh

// MeshRouter is the former name of measure.MeshRouter.
//
// Deprecated: Use [measure.MeshRouter].
type MeshRouter = measure.MeshRouter

// Neighbor is the former name of measure.Neighbor.
//
// Deprecated: Use [measure.Neighbor].
type Neighbor = measure.Neighbor

// Peer is the former name of measure.Peer.
//
// Deprecated: Use [measure.Peer].
type Peer = measure.Peer

// Snapshot is the former name of measure.Snapshot.
//
// Deprecated: Use [measure.Snapshot].
type Snapshot = measure.Snapshot

// Totals is the former name of measure.Totals.
//
// Deprecated: Use [measure.Totals].
type Totals = measure.Totals

// Generated is the former name of measure.Generated.
//
// Deprecated: Use [measure.Generated].
const Generated = measure.Generated

// Carried is the former name of transport.Traffic.
//
// Deprecated: Use [transport.Traffic].
type Carried = transport.Traffic

// ContainerLabel is the former name of measure.ContainerLabel.
//
// Deprecated: Use [measure.ContainerLabel].
func ContainerLabel(id string) string { return measure.ContainerLabel(id) }

// Objects is the former name of measure.Objects.
//
// Deprecated: Use [measure.Objects].
func Objects(connections, links, addresses int) int64 {
	return measure.Objects(connections, links, addresses)
}

// Resident is the former name of measure.Resident.
//
// Deprecated: Use [measure.Resident].
func Resident() int64 { return measure.Resident() }
