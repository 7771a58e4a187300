// Package commandtest parses command lines for the tests of the commands.
package commandtest
