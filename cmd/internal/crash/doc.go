// Package crash has the Go runtime write the report of a fatal error to a file, and finds it at the next start.
//
// Routers may share a directory. Each process creates the file KEY.RANDOM.running, where KEY is a digest of the router's
// name, and keeps it locked. A file that is not locked therefore belongs to a process that has ended. If the file is not
// empty, that process has crashed, and the router's next start renames the file to KEY.TIME.crash.
package crash
