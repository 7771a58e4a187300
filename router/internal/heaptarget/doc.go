// Package heaptarget decides by how much the heap may grow between garbage collections.
package heaptarget
