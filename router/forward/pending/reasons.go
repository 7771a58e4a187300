package pending

import "sluice/links"

// The reasons for which messages are pending.
const (
	// Reconfiguration means that the settings of the address are being changed.
	Reconfiguration links.WaitReason = "reconfiguration"
	// FilterBacklog means that the filters of shared subscriptions cost more than the connection may spend at once.
	FilterBacklog links.WaitReason = "filter-backlog"
	// BrokerAway means that there is no link to the broker of the address yet.
	BrokerAway links.WaitReason = "broker-away"
)
