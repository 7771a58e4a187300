package management

func (d *Desk) nodeKind() *kind {
	k := listedKind("router.node", d.router.Nodes, func(n *Node) string { return "router.node/" + n.ID }, nodeValues)
	k.named = func(name string) (string, bool) { return name, true }
	return k
}

func nodeValues(n *Node) map[string]any {
	v := map[string]any{
		"id": n.ID, "protocolVersion": int32(1), "nextHop": orNil(n.NextHop), "address": "amqp:/_topo/0/" + n.ID,
		"validOrigins": texts(n.ValidOrigins), "index": small(int64(n.Index)),
	}
	if n.Instance != 0 {
		v["instance"] = small(n.Instance)
	}
	if n.Neighbors != nil {
		v["linkState"] = texts(n.Neighbors)
	}
	if n.Self {
		v["nextHop"] = "(self)"
	} else {
		v["cost"] = small(n.Cost)
		if n.Link >= 0 {
			v["routerLink"] = small(int64(n.Link))
		}
	}
	if !n.Changed.IsZero() {
		v["lastTopoChange"] = small(n.Changed.Unix())
	}
	return v
}
