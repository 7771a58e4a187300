package network

import "sluice/links"

// Package trunk finds this method by type assertion.
var _ interface{ Memory() links.ControlMemory } = (*Network)(nil)
