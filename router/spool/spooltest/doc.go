// Package spooltest has a simulated disk for package spool. It can fill up, fail, and lose its power.
package spooltest
