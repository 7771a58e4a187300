// Package entities predicts what a reload does to the entities of a running router.
package entities
