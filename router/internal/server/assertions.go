package server

import (
	"sluice/router/peer/admission"
	"sluice/router/peer/edges"
)

// The policy's maximum message size applies only to peers that implement limited.
var (
	_ limited = (*admission.Client)(nil)
	_ limited = (*edges.Edge)(nil)
)
