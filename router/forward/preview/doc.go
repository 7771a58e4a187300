// Package preview has the snapshots with which the data plane shows a trace where a message would go.
package preview
