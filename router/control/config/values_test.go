package config

import (
	"fmt"
	"regexp"
	"testing"

	"sluice/router/control/schema"
)

func TestSizesTakeSuffixes(t *testing.T) {
	c := load(t, "a.yaml", `
listener: {maxFrameSize: 64Ki}
policy: {maxMessageSize: 1Mi}
vhost: {hostname: v, maxMessageSize: 2M, groups: {g: {maxMessageSize: 1k, maxFrameSize: 4Gi, maxSessionWindow: 1GiB}}}`)
	g := c.Vhosts[0].Groups[0]
	got := fmt.Sprint(c.Listeners[0].MaxFrameSize, c.Policy.MaxMessageSize, c.Vhosts[0].MaxMessageSize, g.MaxMessageSize, g.MaxFrameSize, g.MaxSessionWindow)
	if got != "65536 1048576 2000000 1000 4294967295 1073741824" {
		t.Error(got)
	}
	size := regexp.MustCompile("(Size|Bytes|Window)$")
	for _, e := range schema.Entities() {
		for _, a := range e.Attributes {
			if a.Settable() && size.MatchString(a.Name) && a.Type != schema.Bytes {
				t.Errorf("%s.%s takes no suffix", e.Name, a.Name)
			}
		}
	}
}
