// Package runcmd has the command run, with its signals, reloads, crash reports and notices to systemd or the Windows service manager.
package runcmd
