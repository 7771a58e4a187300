// Package terminal types the console examples of a guide page into bash, and compares the output with the page.
package terminal
