// Package exchange brings what addresses say of credit to other sluice routers.
//
//	address ── Speaks ──► Exchange ── letter ──► Hop ──► … ──► trunk of the other router
//	address ◄─ HearNeed, HearGrant ── Exchange ◄── letter ◄──────────┘
//
// What the addresses have to say while a batch of messages is handled goes out at
// its end, in one letter for each router, on the goroutine that has handled it. A
// letter is a message of priority 9 that no outcome is wanted of. It may get lost:
// package credit repeats what matters.
//
// Run is the only goroutine. It wakes addresses when they have something to do later. Those that
// are due together share letters too.
package exchange
