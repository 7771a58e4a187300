// Package meshconfig applies and previews the mesh configurations (documents) that "sluice mesh apply" publishes.
//
// Package enroll signs, distributes and stores a document, without interpreting it. Package config merges its content with
// the router's own files, as they were last loaded. The result goes through the store like any reload: start-up, SIGHUP and
// a new document use the same kind of transaction.
package meshconfig
