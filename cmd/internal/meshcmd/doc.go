// Package meshcmd has the command mesh and its subcommands, which create and maintain the sites of a mesh.
package meshcmd
