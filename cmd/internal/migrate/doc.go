// Package migrate makes a configuration for sluice from that of a Qpid Dispatch router, or of an earlier release.
//
// The new file stays close to the old one: order and comments remain, and each change has a comment that
// begins with "sluice:". What has to change is decided by package config: its problems carry repairs. With a folder
// to write to, users and certificates are taken over, too.
//
// A [Plan] reads; only [Plan.Write] writes, and it overwrites nothing.
package migrate
