// Package fairwork shares CPU time among connections, for work that is too costly to do while reading from them.
//
// Work is counted in steps, and done in short quanta on at most half of the CPUs. Each quantum is charged to a connection,
// and the connection with the fewest steps goes next (start-time fair queuing).
package fairwork
