// Package home keeps tests out of the user's home and configuration directories, on every system.
//
// Importing it gives a test process, and the programs that it starts, a home directory of their own. Package harness imports
// it, so only tests that run commands in their own process need to. The go and git commands keep their settings and caches.
package home
