// Package sasldb reads the databases of users that saslpasswd2 makes for Cyrus SASL: hash
// files of Berkeley DB, or on newer systems, such as Fedora and RHEL 9, files of GDBM or LMDB. It
// walks through them by itself, and holds no lock: read again if saslpasswd2 is at work
// meanwhile.
//
// A key is user, realm and the name of a property, with a NUL between them; the value of the
// property userPassword is the password.
//
// In a file of Berkeley DB there are:
//
//	page 0          the head: how many buckets there are, and where each generation begins
//	a bucket        a chain of pages with entries, sorted or not
//	other pages     what is too long for a bucket's page; free ones
package sasldb
