//go:build !(amd64 || arm64) || purego

package lockorder

import (
	"bytes"
	"runtime"
	"strconv"
)

// goroutine returns the ID of the calling goroutine, from the heading of a stack trace. It takes microseconds.
func goroutine() uintptr {
	var buf [48]byte
	heading := bytes.Fields(buf[:runtime.Stack(buf[:], false)])
	id, err := strconv.ParseUint(string(heading[1]), 10, 64)
	if err != nil {
		panic("BUG: no goroutine ID in a stack trace: " + err.Error())
	}
	return uintptr(id)
}
