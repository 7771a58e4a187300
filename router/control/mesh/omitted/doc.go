// Package omitted describes what an interior router currently leaves out of its routing information because a limit is
// reached. Packages mesh and network keep count, and package live reports it as problems.
package omitted
