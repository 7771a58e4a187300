//go:build linux

package packages

import (
	"archive/zip"
	"bytes"
	"debug/pe"
	"io/fs"
	"testing"

	"sluice/tests/harness"
)

// The archive for Windows has the program, its guide and the licences. Package platforms runs the program.
func TestWindowsArchive(t *testing.T) {
	const name = "sluice_1.0.0_windows_amd64"
	dir := packagesFor(t, "windows/amd64", harness.Root(), "1.0.0", "archive,deb,rpm,image")
	one(t, dir, "sluice*") // the other formats do not apply
	z, err := zip.OpenReader(one(t, dir, name+".zip"))
	must(t, err)
	defer func() { _ = z.Close() }()
	for _, f := range z.File {
		if f.Modified.Unix() != 1700000000 {
			t.Errorf("%s has the time %v, so the archive is not reproducible", f.Name, f.Modified)
		}
	}
	for file, want := range map[string]string{"LICENSE": "Apache License", "THIRD-PARTY": "golang.org/x/sys", "deploy/guide/windows.md": "sc.exe create"} {
		if data, err := fs.ReadFile(z, name+"/"+file); !bytes.Contains(data, []byte(want)) {
			t.Errorf("%s lacks %q: %v", file, want, err)
		}
	}
	data, err := fs.ReadFile(z, name+"/sluice.exe")
	must(t, err)
	program, err := pe.NewFile(bytes.NewReader(data))
	must(t, err)
	if program.Machine != pe.IMAGE_FILE_MACHINE_AMD64 {
		t.Errorf("sluice.exe is for machine %#x", program.Machine)
	}
}
