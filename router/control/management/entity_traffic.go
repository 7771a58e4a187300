package management

import "sluice/router/internal/traffic"

func (d *Desk) trafficKind() *kind {
	r, ok := d.router.(interface{ Traffic() []traffic.Address })
	if !ok {
		return newKind("traffic")
	}
	k := listedKind("traffic", r.Traffic, func(a *traffic.Address) string { return "traffic/" + a.Name }, trafficValues)
	k.named = func(name string) (string, bool) { return name, true }
	return k
}

func trafficValues(a *traffic.Address) map[string]any {
	return map[string]any{
		"address": a.Name, "distribution": orNil(a.Distribution), "dynamic": a.Dynamic, "linkRouted": a.Routed, "full": a.Full,
		"senders": uint32(a.Senders), "receivers": uint32(a.Receivers), "brokerSenders": uint32(a.BrokerSenders), "brokerReceivers": uint32(a.BrokerReceivers),
		"fromClients": a.FromClients, "toClients": a.ToClients, "fromBrokers": a.FromBrokers, "toBrokers": a.ToBrokers,
		"waiting": uint32(a.Waiting), "unsettled": uint32(a.Unsettled), "stuckReceivers": uint32(a.StuckReceivers),
	}
}
