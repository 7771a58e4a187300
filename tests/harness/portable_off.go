//go:build linux && !portable

package harness

// Portable reports whether routers use the I/O path of macOS and Windows, which has no event loops and does not pace writes.
const Portable = false
