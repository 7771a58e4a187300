//go:build !linux

package packages

import "testing"

func TestPackages(t *testing.T) { t.Skip("needs Linux for namespaces") }
