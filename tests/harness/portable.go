//go:build portable || !linux

package harness

// Portable reports whether routers use the I/O path of macOS and Windows, which has no event loops and does not pace writes.
const Portable = true
