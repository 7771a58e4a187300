// Package api keeps the exported Go API from growing unnoticed, because every released name has to stay.
//
// released.txt lists the public packages of the last release and their exported names. additions.txt lists each name
// exported since then, with the reason. The test fails if the source's exported names differ from these two lists, or if
// there is a new public package. Package compat checks released.txt against the release, and the signatures with apidiff.
package api
