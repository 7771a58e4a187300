// Package config turns configuration files into validated, typed entities.
//
//	files ─► syntax (.conf, .json, .yaml) ─► document: sections and values with positions
//	      ─► schema: names, types, defaults ─► checks between entities ─► Config
//
// [Load] reads all files and finds all mistakes in one run; each [Problem]
// carries file, line and column, what is wrong, what to do, and the nearest
// valid name. A [Config] that comes with no error may be run: every
// file it names was read, every reference resolved, every default applied.
// Whether this machine lets a router start, with its addresses and its syslog, is
// found out on demand ([Options].Probe).
//
// A program gets its Config from [LoadText] or [LoadValues], and may then change it. Only the loader
// applies defaults and derives fields, such as Address.Match from Address.Prefix, and Vhost.Groups from
// Vhost.Written. As in a file, vhosts and Policy.MaxMessageSize have no effect without Policy.Enabled.
//
// The package starts nothing and keeps nothing. Whoever runs a Config compares
// a newly loaded one with it to reload.
package config
