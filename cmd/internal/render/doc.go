// Package render escapes text from peers for the commands' output, so that the text cannot control a terminal, become a
// spreadsheet formula, or change type or structure in YAML.
package render
