package management

func (d *Desk) addressKind() *kind {
	k := newKind("router.address")
	k.list = func() []string { return d.router.FindAddresses(nil) }
	lookUp(k, d.router.Address, addressGetters.values)
	k.named = func(name string) (string, bool) { return name, true }
	find := func(f NameFilter) *list {
		keys := d.router.FindAddresses(f)
		return &list{
			len: len(keys), bytes: sizeOf(keys), identity: func(i int) string { return keys[i] },
			reader: addressGetters.fetching(k, func(i int) (Address, bool) { return d.router.Address(keys[i]) }),
		}
	}
	k.snapshot = func() *list { return find(nil) }
	k.part = func(s *selection, _ int) *list { return find(s.nameFilter("key", "name", "identity")) }
	return k
}

var addressGetters = getters[Address]{
	"name":                            func(a *Address) any { return a.Key },
	"identity":                        func(a *Address) any { return a.Key },
	"key":                             func(a *Address) any { return a.Key },
	"distribution":                    func(a *Address) any { return a.Distribution },
	"inProcess":                       func(a *Address) any { return uint32(a.InProcess) },
	"subscriberCount":                 func(a *Address) any { return uint32(a.Subscribers) },
	"remoteCount":                     func(a *Address) any { return uint32(a.Remotes) },
	"containerCount":                  func(a *Address) any { return uint32(a.Containers) },
	"remoteHostRouters":               func(a *Address) any { return texts(a.RemoteRouters) },
	"deliveriesIngress":               func(a *Address) any { return a.Ingress },
	"deliveriesEgress":                func(a *Address) any { return a.Egress },
	"deliveriesTransit":               func(a *Address) any { return a.Transit },
	"deliveriesToContainer":           func(a *Address) any { return a.ToContainer },
	"deliveriesFromContainer":         func(a *Address) any { return a.FromContainer },
	"deliveriesRedirectedToFallback":  func(a *Address) any { return a.ToFallback },
	"deliveriesEgressRouteContainer":  func(_ *Address) any { return uint64(0) },
	"deliveriesIngressRouteContainer": func(_ *Address) any { return uint64(0) },
	"priority":                        func(a *Address) any { return int32(a.Priority) },
	"senderCount":                     func(a *Address) any { return uint32(a.Senders) },
	"gate":                            func(a *Address) any { return a.Gate },
	"waitingCount":                    func(a *Address) any { return uint32(a.Waiting) },
	"waitingBytes":                    func(a *Address) any { return a.WaitingBytes },
	"retainedBytes":                   func(a *Address) any { return a.RetainedBytes },
	"droppedNoDestination":            func(a *Address) any { return a.DroppedNoDestination },
	"droppedExpired":                  func(a *Address) any { return a.DroppedExpired },
	"droppedSlow":                     func(a *Address) any { return a.DroppedSlow },
	"redelivered":                     func(a *Address) any { return a.Redelivered },
	"fullCount":                       func(a *Address) any { return a.FullTimes },
	"unmatchedCount":                  func(a *Address) any { return a.Unmatched },
	"creditGranted":                   func(a *Address) any { return uint32(a.Granted) },
	"waitingForOthers":                func(a *Address) any { return uint32(a.Guests) },
	"givenBack":                       func(a *Address) any { return a.GivenBack },
	"takenBack":                       func(a *Address) any { return a.TakenBack },
	"waitReason":                      func(a *Address) any { return orNil(a.WaitReason) },
}
