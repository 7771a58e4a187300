// Package home keeps tests out of the user's home and configuration directories, on every system.
//
// Importing this package gives a test process, and the programs that it starts, a home directory of their own. Package
// harness imports it, so a direct import is needed only by tests that run commands within their own process. The go and git
// commands keep their settings and caches.
package home
