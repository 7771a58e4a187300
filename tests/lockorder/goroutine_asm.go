//go:build (amd64 || arm64) && !purego

package lockorder

// goroutine returns the address of the runtime's descriptor of the calling goroutine. It never
// moves, and is reused only after the goroutine has ended.
func goroutine() uintptr
