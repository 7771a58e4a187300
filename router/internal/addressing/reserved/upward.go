package reserved

import "sluice/router/address"

// UpwardLink names the address that stands in for address.Uplink for one anonymous link. Clients cannot use it.
func UpwardLink(id string) address.Address { return upward("link/" + id) }

// UpwardTarget does the same for the target of a binding.
func UpwardTarget(to string, phase byte) address.Address { return upward("to/" + string(phase) + to) }

func upward(suffix string) address.Address {
	return address.Address{Class: address.Local, Text: address.Uplink.Text + "/" + address.Protocol + "/" + suffix}
}
