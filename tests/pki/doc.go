// Package pki generates certificate chains and CRLs, each with the decision that it calls for. Its
// own test needs only Go; tests/identity compares the decisions with OpenSSL's.
package pki
