// Package temporary makes and recognises the names of dynamic addresses.
package temporary
