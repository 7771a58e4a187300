// Package store owns the running configuration: the sections of the files, plus the changes that management has made.
// Start-up, a reload and a change by management all use the same kind of transaction:
//
//	merge     find the steps that lead from the running entities to the wanted ones
//	validate  check references on the result, and add steps for dependents
//	prepare   do everything that can fail, such as reading files and opening ports
//	commit    switch over, which cannot fail
//
// One merge rule holds for all types: a reload acts only on the sections that differ from the last load, and these
// sections override changes by management. "check --diff" loads into a copy of the store, which [Store.Restore] fills.
package store
