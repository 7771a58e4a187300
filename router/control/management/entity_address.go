package management

import (
	"sluice/router/control/schema"
)

func (d *Desk) addressKind() *kind {
	k := newKind("router.address")
	k.list = d.router.Addresses
	lookUp(k, d.router.Address, addressValues)
	k.named = func(name string) (string, bool) { return name, true }
	return k
}

func addressValues(a *Address) map[string]any {
	return map[string]any{
		"name": a.Key, "identity": a.Key, "type": schema.Prefix + "router.address", "key": a.Key,
		"distribution": a.Distribution, "inProcess": uint32(a.InProcess), "subscriberCount": uint32(a.Subscribers),
		"remoteCount": uint32(a.Remotes), "containerCount": uint32(a.Containers), "remoteHostRouters": texts(a.RemoteRouters),
		"deliveriesIngress": a.Ingress, "deliveriesEgress": a.Egress, "deliveriesTransit": a.Transit,
		"deliveriesToContainer": a.ToContainer, "deliveriesFromContainer": a.FromContainer,
		"deliveriesRedirectedToFallback": a.ToFallback, "deliveriesEgressRouteContainer": uint64(0), "deliveriesIngressRouteContainer": uint64(0),
		"priority":    int32(a.Priority),
		"senderCount": uint32(a.Senders), "gate": a.Gate, "waitingCount": uint32(a.Waiting), "waitingBytes": a.WaitingBytes,
		"retainedBytes": a.RetainedBytes, "droppedNoDestination": a.DroppedNoDestination, "droppedExpired": a.DroppedExpired,
		"droppedSlow": a.DroppedSlow, "redelivered": a.Redelivered, "fullCount": a.FullTimes, "unmatchedCount": a.Unmatched,
		"creditGranted": uint32(a.Granted), "waitingForOthers": uint32(a.Guests), "givenBack": a.GivenBack, "takenBack": a.TakenBack,
		"waitReason": orNil(a.WaitReason),
	}
}
