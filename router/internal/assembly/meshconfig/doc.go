// Package meshconfig puts the documents of "sluice mesh apply" in force, and previews them.
//
// Package enroll signs, spreads and stores a document, without looking inside. Package config merges its
// content with the router's own files, as they were last loaded. The result goes through the store like
// any reload: start-up, SIGHUP and a new document are the same transaction.
package meshconfig
