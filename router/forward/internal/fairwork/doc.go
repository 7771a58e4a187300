// Package fairwork shares CPU time among connections, for work that is too costly to do while reading from them.
//
// Work is counted in steps, and done in short turns on at most half of the CPUs. Each turn is charged to a connection,
// and the connection with the fewest steps goes next (start-time fair queuing).
package fairwork
