package reserved

import (
	"strings"
	"testing"

	"sluice/router/address"
)

func TestGenerated(t *testing.T) {
	name := TemporaryName(address.Replies)
	for a, want := range map[address.Address]bool{
		{Class: address.Local, Text: name}:                                          true,
		{Class: address.Mobile, Text: name}:                                         false,
		{Class: address.Local, Text: name + "A"}:                                    false,
		{Class: address.Local, Text: name[:len(name)-1]}:                            false,
		{Class: address.Local, Text: address.Replies + strings.Repeat("a", length)}: false,
		{Class: address.Local, Text: TemporaryName("some.")}:                        false,
	} {
		if got := Generated(a); got != want {
			t.Errorf("%v: got %v", a, got)
		}
	}
}

func TestPublicText(t *testing.T) {
	for a, want := range map[address.Address]string{
		UpwardLink("7"):                                             "(anonymous messages)",
		UpwardTarget("a/b", '1'):                                    "a/b",
		RoutedTarget("link", "amqp:/a/b"):                           "a/b",
		RoutedTarget("link", ""):                                    address.Protocol + "/link/",
		{Class: address.Local, Text: "a/b"}:                         "a/b",
		{Class: address.Mobile, Text: address.Protocol + "/link/a"}: address.Protocol + "/link/a",
	} {
		if got := PublicText(a); got != want {
			t.Errorf("%v: got %q, want %q", a, got, want)
		}
	}
}
