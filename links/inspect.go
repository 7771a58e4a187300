package links

import (
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
)

// propInspects is a link property. It is true for a receiver that shows messages to a person, and processes none without
// settling it, such as the web console. When it detaches cleanly, its unsettled messages have not failed. It gets the remaining
// lifetime of each message as a ttl, so that it can put the message back in time.
const propInspects = "sluice.inspects" // 0.9

// inspects reports whether a receiver's attach has propInspects.
func inspects(a *frames.Attach) bool {
	value, _ := encoding.Lookup(a.Properties, propInspects)
	yes, _ := value.Bool()
	return yes
}
