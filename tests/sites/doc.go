// Package sites tests the permissions of clients and sites in a "sluice mesh", with real routers on an in-memory network and
// in fake time.
package sites
