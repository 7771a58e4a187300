// Package configcmd has the commands that work on configuration files: check, explain, migrate, users and context.
package configcmd
