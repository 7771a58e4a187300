// Package uploads breaks off large messages on their way to a real client library, and checks that the library goes on receiving.
// The packages interop and java share it.
//
// With SLUICE_FULL=1 it runs every combination of size, kind of address and fault. The flag -uploads.streamed sets wholeBytes: 0 in
// the configuration, to show what a library does with an aborted delivery.
package uploads
