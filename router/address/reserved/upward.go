package reserved

import (
	"strings"

	"sluice/router/address"
)

// UpwardLink names the address that stands in for address.Uplink for one anonymous link. Clients cannot use it.
func UpwardLink(id string) address.Address { return upward("link/" + id) }

// UpwardTarget names the address that stands in for address.Uplink for one target of a binding. Clients cannot use it.
func UpwardTarget(to string, phase byte) address.Address { return upward("to/" + string(phase) + to) }

func upward(suffix string) address.Address {
	return address.Address{Class: address.Local, Text: address.Uplink.Text + "/" + address.Protocol + "/" + suffix}
}

// RoutedTarget names the address at which anonymous messages wait for the link with this name, on a link route.
func RoutedTarget(link, to string) address.Address {
	return address.Address{Class: address.Local, Text: address.Protocol + "/" + link + "/" + address.Trim(to)}
}

// PublicText returns the address that senders have named, if a stands in for it, and otherwise the text of a. An UpwardLink
// stands in for many addresses, so its text is "(anonymous messages)".
func PublicText(a address.Address) string {
	text, up := strings.CutPrefix(a.Text, address.Uplink.Text+"/")
	text, hidden := strings.CutPrefix(text, address.Protocol+"/")
	kind, to, _ := strings.Cut(text, "/")
	switch {
	case a.Class != address.Local || !hidden || to == "":
		return a.Text
	case !up:
		return to
	case kind == "to":
		return to[1:] // after the phase
	}
	return "(anonymous messages)"
}
