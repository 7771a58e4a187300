// Package pki generates certificate chains and CRLs, and states for each case whether a router must accept it. Its own test
// needs only Go; tests/identity compares these decisions with OpenSSL's.
package pki
