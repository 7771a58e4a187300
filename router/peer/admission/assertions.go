package admission

import (
	"sluice/links"
	"sluice/router/address"
	"sluice/router/forward"
)

// Other packages find these methods by type assertion.

var _ interface {
	Ledger() *links.Ledger                               // accountedHandler in package links
	UserName() string                                    // accountedHandler in package links
	MayServe(peerSends bool, route address.Pattern) bool // patternAuthorizer in package routes
} = (*Connection)(nil)

var _ interface {
	links.SummaryFeeder
} = (*guard)(nil)

var (
	_ links.GateExplainer                        = (*remoteReply)(nil)
	_ interface{ Terminus() *forward.Anonymous } = (*anonymousGuard)(nil)
)
