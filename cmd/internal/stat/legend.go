package stat

import (
	"cmp"
	"fmt"
	"slices"

	"sluice/cmd/internal/table"
	"sluice/router/control/schema"
)

// meanings are those of columns that are more than one attribute, by their titles. The schema
// explains the others.
var meanings = map[string]string{
	"address":        "Address.",
	"similar":        "Number of other links that wait for the same thing as this one. They have no row of their own.",
	"authentication": "User name, and how the user has logged in.",
	"batch":          "Pieces of memory that a thread takes from the pool, or gives back, at a time.",
	"broker":         "Container id of the broker, or name of the connector or listener that connects it.",
	"changed":        "Time since the router's connections to other routers last changed.",
	"class":          "Who uses the address. client: clients. subscription: a wildcard or shared subscription. link-in, link-out: a link route. local, topo, router, area, edge: routers.",
	"delayed":        "Messages that took a second or more to be settled.",
	"dropped":        "Messages that had no receiver, that expired, or whose receiver was too slow.",
	"group":          "Name of the group.",
	"groups":         "Number of user groups.",
	"held":           "Memory of the pool, used and unused.",
	"hosts":          "Number of hosts that clients connect from.",
	"id":             "Number to use in other commands.",
	"level":          "Severity of the line.",
	"match":          "Addresses to which the entry applies.",
	"module":         "Part of the router that has written the line.",
	"next-hop":       "Next router on the path; direct if there is none in between.",
	"outcomes":       "What became of the messages that entered the mesh here, and of further copies. Failed attempts are those of this router's receivers.",
	"peer":           "Container id: the name that the client has given itself.",
	"phases":         "Phase of the address for senders, and phase for receivers. They differ if messages pass through a queue of a broker: 0 is before the queue, 1 is behind it.",
	"work-queue":     "Messages wait for the next receiver: the address has workQueue, singleActive or messageGroups.",
	"phase":          "Phase of the address: 0, or 1 for messages that have passed through a queue of a broker.",
	"priority":       "Priority of the messages, if the configuration sets one.",
	"product":        "Library or program that the client uses.",
	"rebal-in":       "Batches that threads have taken from the pool.",
	"rebal-out":      "Batches that threads have given back to the pool.",
	"receives-from":  "Addresses that the group may receive from.",
	"router":         "Router that the row comes from.",
	"rtt-ms":         "Round-trip time in milliseconds, without queueing.",
	"security":       "Version and cipher suite of TLS.",
	"sends-to":       "Addresses that the group may send to.",
	"source":         "File and line in the source code.",
	"text":           "Text of the line.",
	"thread-max":     "Unused pieces of memory that a thread keeps at most.",
	"time":           "Time at which the line was written.",
	"tls":            "TLS profile; for a tunnel, the one inside the WebSocket.",
	"users":          "Number of users that are connected.",
	"used+stalled":   "Memory that the connection uses or holds up. The table is sorted by it.",
	"vhost":          "Name of the vhost.",
	"window":         "Number of frames that the session can still take. A dash means that there is no limit.",
}

// meaning says what a column of the view is.
func (v *View) meaning(c *Column) string {
	if e := schema.ByName(v.typ); e != nil && len(c.needs) == 1 && c.direct && c.needs[0] != peerContainer {
		if a := e.Attribute(c.needs[0]); a != nil && a.Doc != "" {
			return a.Doc
		}
	}
	return cmp.Or(c.means, meanings[c.Title])
}

// legend says what the columns of a table or the rows of a list mean, without those that had no room, or whose name says all.
func (l *Look) legend(v *View, columns []Column, hidden []string, list bool) {
	widest := 0
	name := func(c *Column) string {
		if list {
			return c.name()
		}
		return c.Title
	}
	for i := range columns {
		widest = max(widest, table.Width(name(&columns[i])))
	}
	fmt.Fprintln(l.Out)
	for i := range columns {
		c := &columns[i]
		if slices.Contains(hidden, c.Title) {
			continue
		}
		text := v.meaning(c)
		if c.value == nil {
			text = "The value of the column to the left, per second."
		}
		if text != "" && !(list && c.value == nil) {
			fmt.Fprintf(l.Out, "%-*s  %s\n", widest, name(c), text)
		}
	}
}
