// Package pathfinder fills in one router's steps of a trace (package trace), from the previews of the data plane.
package pathfinder
