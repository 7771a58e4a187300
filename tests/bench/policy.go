package main

import (
	"fmt"
	"strings"
)

// A policy limits the addresses to which clients may send. The zero value is no policy.
type policy struct {
	prefixes int  // entries in the list of targets, of which only the last matches
	perUser  bool // the entries that do not match contain ${user}
}

// config returns the sections of p for a router whose addresses begin with prefix.
func (p policy) config(prefix string) string {
	if p.prefixes == 0 {
		return ""
	}
	format := "%s/dept%d/*,"
	if p.perUser {
		format = "%s/dept%d/${user}/*,"
	}
	var targets strings.Builder
	for i := range p.prefixes - 1 {
		fmt.Fprintf(&targets, format, prefix, i)
	}
	return fmt.Sprintf(`policy {
  enableVhostPolicy: yes
}
vhost {
  hostname: $default
  allowUnknownUser: yes
  groups: {
    "$default": {"remoteHosts": "*", "allowAnonymousSender": true, "sources": "*", "targets": "%s%s*"}
  }
}
`, &targets, prefix)
}
