// Package preview has the snapshots in which the data plane tells a trace where a message would go.
package preview
