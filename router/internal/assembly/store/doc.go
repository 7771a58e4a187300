// Package store owns the running configuration: the sections of the files, plus what management
// has created, replaced and deleted. Start-up, reload and management are the same transaction:
//
//	merge     find the steps that lead from the running entities to the wanted ones
//	validate  check references on the result, and add steps for dependents
//	prepare   do everything that can fail, such as reading files and opening ports
//	commit    switch over, which cannot fail
//
// One merge rule holds for all types: a reload acts only on sections that differ from the last
// load, and those override management. "check --diff" loads into a copy; see [Store.Restore].
package store
