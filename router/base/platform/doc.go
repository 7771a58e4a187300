// Package platform hides the differences between Unix and Windows that the router meets: file locks, private
// files, flushing, free space, the replacement of open files, socket error numbers, and the quoting of suggested commands.
//
// Callers use Unix terms. On Windows, a mode without bits for the group and for others, such as 0600, stands for an access
// control list that admits only the creator, the administrators, SYSTEM and the account of the service "sluice".
//
// The Windows code runs in tests/platforms, under Wine.
package platform
