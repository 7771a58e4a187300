// Package render keeps text that peers choose inert in the commands' output: it cannot control a terminal, become a
// spreadsheet formula, or change type or structure in YAML.
package render
