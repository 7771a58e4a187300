// Package traffic holds message counts that can be summed over the routers of a mesh: a message
// counts where it enters the mesh and where it leaves, and nowhere in between.
package traffic
