package main

import (
	"archive/zip"
	"errors"
	"os"
)

// zip writes an archive in the format that Windows unpacks without further tools.
func (r *release) zip(name string, list []entry) (err error) {
	f, err := r.create(name)
	if err != nil {
		return err
	}
	z := zip.NewWriter(f)
	defer func() { err = errors.Join(err, z.Close(), f.Close()) }()
	for _, e := range list {
		data, err := os.ReadFile(e.from)
		if err != nil {
			return err
		}
		header := &zip.FileHeader{Name: e.to, Method: zip.Deflate, Modified: r.time}
		header.SetMode(e.mode)
		w, err := z.CreateHeader(header)
		if err != nil {
			return err
		}
		if _, err := w.Write(data); err != nil {
			return err
		}
	}
	return nil
}
