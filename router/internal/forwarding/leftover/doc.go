// Package leftover makes users answer for the messages that their anonymous links have left
// behind at a full address.
//
// An anonymous link has credit before its addresses are known, so no address can keep it out. A user who
// attaches, sends and leaves again and again would fill the memory. Therefore the new anonymous links of
// such a user get little credit until those addresses have room, and none if memory is scarce.
//
// An edge router does not know which addresses are full at its interior router. It adds up what the
// user's links have left there without an outcome.
//
// The router also keeps some messages of departed clients to try them again. Those end when it stops (orphans.go).
package leftover
