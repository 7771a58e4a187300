//go:build !linux

package filewatch

import "io/fs"

func ctime(fs.FileInfo) int64 { return 0 }
