// Packages makes what people install: packages for Debian and Red Hat, archives for Linux,
// macOS and Windows, container images, a list of what is in them (SBOM), and checksums.
//
//	make packages                                        everything, into dist
//	go run . -targets linux/amd64 -only deb -out /tmp    one package
//
// Two runs on one commit give the same bytes, on any machine, with the same release of Go. So
// nothing here depends on the clock, the host, the user, or the order of a map: times are that of
// the commit, or SOURCE_DATE_EPOCH, and certificates of authorities come from a module of Go.
package main
