// Package restarts checks that the default settings lose no message of a real client library, although its producer never resends.
// Meanwhile the consumer closes and crashes, and another sender dies in the middle of a large message. The packages interop and java
// share it.
package restarts
