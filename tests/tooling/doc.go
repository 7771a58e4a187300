// Package tooling tests the Makefile and the scripts in .ci: they leave the
// user's software alone, the linters reject faulty new files, and an installed
// sluice works without its checkout. Every test works on a temporary copy.
package tooling
