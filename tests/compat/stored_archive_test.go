package compat

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// homeMark replaces the directory of the stored files in their absolute paths.
const homeMark = "@HOME@"

// A record is what a release has noted beside its stored files.
type record struct {
	Written time.Time `json:"written"`
	// Each map has the release's output for some command lines.
	Contexts map[string]any `json:"contexts"`
	Migrated map[string]any `json:"migrated"`         // these lines need the --url of a router with the migrated configuration
	Rosters  map[string]any `json:"rosters,omitzero"` // "mesh list", by the name of the site
}

const recordFile = "record.json"

func (r *release) archive() string { return "testdata/stored/" + r.number + ".tar.gz" }

// pack writes the release's archive from the files in home.
func (r *release) pack(t *testing.T, home string) {
	var packed bytes.Buffer
	compressed := gzip.NewWriter(&packed)
	archive := tar.NewWriter(compressed)
	must(t, fs.WalkDir(os.DirFS(home), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		header := &tar.Header{Typeflag: tar.TypeDir, Name: name, Mode: int64(info.Mode().Perm())}
		var data []byte
		if !entry.IsDir() {
			data = bytes.ReplaceAll([]byte(readFile(t, home, name)), []byte(home), []byte(homeMark))
			header.Typeflag, header.Size = tar.TypeReg, int64(len(data))
		}
		if err := archive.WriteHeader(header); err != nil {
			return err
		}
		_, err = archive.Write(data)
		return err
	}))
	must(t, errors.Join(archive.Close(), compressed.Close()))
	must(t, os.WriteFile(r.archive(), packed.Bytes(), 0o644))
}

// stored is a copy of the files of a release, which a test may change.
type stored struct {
	*release
	record
	home string
}

func (r *release) unpack(t *testing.T) stored {
	packed, err := os.ReadFile(r.archive())
	if err != nil {
		t.Fatalf(`%v; run "make stored-files RELEASE=%s"`, err, r.number)
	}
	compressed, err := gzip.NewReader(bytes.NewReader(packed))
	must(t, err)
	s := stored{release: r, home: t.TempDir()}
	for archive := tar.NewReader(compressed); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		must(t, err)
		path, mode := filepath.Join(s.home, filepath.Clean(header.Name)), header.FileInfo().Mode().Perm()
		if header.Typeflag == tar.TypeDir {
			must(t, os.Mkdir(path, mode))
			continue
		}
		data, err := io.ReadAll(archive)
		must(t, err)
		must(t, os.WriteFile(path, bytes.ReplaceAll(data, []byte(homeMark), []byte(s.home)), mode))
	}
	must(t, json.Unmarshal([]byte(readFile(t, s.home, recordFile)), &s.record))
	return s
}
