// Package summary tells one router which messages the receivers behind another one want. It is pure.
//
// A summary is the OR of their filters. It is divided into parts, so that a change costs one part however
// many filters there are. A filter never moves to another part, and a peer applies a summary only while it
// has all of its parts: in doubt, it sends every message.
//
//	Layout ─► Scan ─► Update ─► Replica, or a Pool ─► Compiled
//	           ▲
//	        Tracker: the parts that one peer has
package summary
