// Package crash has the Go runtime write the report of a fatal error to a file, and finds it at the next start.
//
// Routers may share a directory. Each process creates KEY.RANDOM.running and keeps it locked, so a file that is not
// locked belongs to a process that has ended: by a crash, unless it is empty. The next start renames it to
// KEY.TIME.crash.
package crash
