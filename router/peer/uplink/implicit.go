package uplink

import (
	"strings"

	"sluice/router/address"
	"sluice/router/forward"
	"sluice/router/wire"
)

// This file has the uplink's part in implicit topics (forward/topic_implicit.go).

// standIn gives up the proxy link of a subscription, because the interior router is Qpid Dispatch or has an address
// section for the topic. The topic gets a proxy link instead.
func (u *Uplink) standIn(id Proxy, hidden *forward.Address) {
	u.Table.Topics.SetRefused(hidden, true, u.Conn)
	u.Control.Answered(u, id)
}

// trackSubscriptions reports whether a tracking message is about subscriptions, and applies it if so.
func (u *Uplink) trackSubscriptions(tracked string, has bool) bool {
	key, is := strings.CutPrefix(tracked, wire.KeySubscribed)
	if is {
		u.setSubscribed(key, has)
	}
	return is
}

func (u *Uplink) setSubscribed(key string, has bool) {
	delete(u.subscribed, key)
	name, ok := address.ParseKey(key)
	if !ok || name.Class != address.Mobile {
		return
	}
	a := u.Table.Find(name)
	if a == nil {
		return
	}
	if has {
		if u.subscribed == nil {
			u.subscribed = make(map[string]struct{})
		}
		u.subscribed[key] = struct{}{}
	}
	u.Table.Topics.SetRemote(a, has, u.Conn)
}

// forgetSubscriptions clears the subscriptions that the interior router has reported. It is called when the uplink ends.
func (u *Uplink) forgetSubscriptions() {
	for key := range u.subscribed {
		u.setSubscribed(key, false)
	}
}
