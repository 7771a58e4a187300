// Package commandtest has the helpers that the tests of several commands share.
package commandtest
