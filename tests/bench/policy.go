package main

import (
	"fmt"
	"strings"
)

// A policy limits the addresses to which clients may send. The zero value is no policy.
type policy struct {
	prefixes int  // entries in the list of targets, of which only the last matches
	perUser  bool // the entries contain ${user}
}

// addressPrefix returns the text with which an address must begin for p to allow it.
func (p policy) addressPrefix() string {
	if p.prefixes == 0 {
		return ""
	}
	return fmt.Sprintf("dept%d/anonymous/", p.prefixes-1)
}

// config returns the sections of p.
func (p policy) config() string {
	if p.prefixes == 0 {
		return ""
	}
	user := "anonymous"
	if p.perUser {
		user = "${user}"
	}
	targets := make([]string, p.prefixes)
	for i := range targets {
		targets[i] = fmt.Sprintf("dept%d/%s/*", i, user)
	}
	return fmt.Sprintf(`policy {
  enableVhostPolicy: yes
}
vhost {
  hostname: $default
  allowUnknownUser: yes
  groups: {
    "$default": {"remoteHosts": "*", "allowAnonymousSender": true, "sources": "*", "targets": "%s"}
  }
}
`, strings.Join(targets, ","))
}
