package links

import (
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
)

// propInspects is a link property. It is true for a receiver that shows messages to a person, and processes none without
// settling it, such as the web console. When it detaches cleanly, its unsettled messages have not failed.
const propInspects = "sluice.inspects" // 0.9

// inspects reports whether a receiver's attach has propInspects.
func inspects(a *frames.Attach) bool {
	if len(a.Properties) == 0 {
		return false
	}
	d := encoding.NewDecoder(a.Properties)
	n, body, err := d.Map()
	for ; err == nil && n >= 2; n -= 2 {
		var key []byte
		if key, err = body.Symbol(); err != nil {
			break
		}
		if string(key) == propInspects {
			yes, _ := body.Bool()
			return yes
		}
		err = body.Skip()
	}
	return false
}
