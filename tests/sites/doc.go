// Package sites tests what clients and the sites of a "sluice mesh" may do to each other, with real
// routers on an in-memory network and in fake time.
package sites
