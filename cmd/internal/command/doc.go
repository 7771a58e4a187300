// Package command has the code that several groups of commands share: flags, saved contexts, the connection to management
// agents, output formats and exit statuses.
package command
