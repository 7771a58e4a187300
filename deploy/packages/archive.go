package main

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"
)

// documents are the texts and examples that come with every package, by their paths in the source.
// They keep these paths, so that the links between them work.
var documents = []string{
	"README.md", "LICENSE", "deploy/UPGRADING.md", "deploy/guide", "deploy/examples", "deploy/alerts.yaml", "deploy/grafana.json",
	"deploy/sluice.service", "deploy/sluice-names.service",
	"deploy/kubernetes/mesh.yaml", "deploy/kubernetes/mesh.values.yaml", "deploy/kubernetes/secure.yaml", "deploy/kubernetes/secure.values.yaml",
}

// An entry is a file of a package.
type entry struct {
	from, to string
	mode     fs.FileMode
}

// below returns the files below a folder, or the file, by their paths from there.
func below(from, to string) (list []entry, err error) {
	err = filepath.WalkDir(from, func(p string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		rest, err := filepath.Rel(from, p)
		list = append(list, entry{p, path.Join(to, filepath.ToSlash(rest)), 0o644})
		return err
	})
	return list, err
}

func (r *release) documents(to string) (list []entry, err error) {
	if list, err = r.chartFiles(path.Join(to, chartDir)); err != nil {
		return nil, err
	}
	for _, name := range documents {
		found, err := below(filepath.Join(r.root, name), path.Join(to, name))
		if err != nil {
			return nil, err
		}
		list = append(list, found...)
	}
	return append(list, entry{filepath.Join(r.work, "licences/THIRD-PARTY"), path.Join(to, "THIRD-PARTY"), 0o644}), nil
}

// archive writes the program with all that belongs to it, to be unpacked anywhere.
func (r *release) archive(p *program) error {
	name := "sluice_" + r.version + "_" + p.system + "_" + p.processor
	list, err := r.documents(name)
	if err != nil {
		return err
	}
	if p.system == "windows" { // which has no use for manual pages and the completion scripts
		return r.zip(name+".zip", append(list, entry{p.path, name + "/sluice.exe", 0o755}))
	}
	for _, folder := range []string{"man", "completion"} {
		found, err := below(filepath.Join(r.work, folder), path.Join(name, folder))
		if err != nil {
			return err
		}
		list = append(list, found...)
	}
	list = append(list, entry{p.path, name + "/sluice", 0o755})
	return r.tarball(name+".tar.gz", list)
}

func (r *release) tarball(name string, list []entry) error {
	f, err := r.create(name)
	if err != nil {
		return err
	}
	defer f.Close()
	z, err := gzip.NewWriterLevel(f, gzip.BestCompression)
	if err != nil {
		return err
	}
	t := tar.NewWriter(z)
	for _, e := range list {
		if err := add(t, e, r.time); err != nil {
			return err
		}
	}
	return errors.Join(t.Close(), z.Close())
}

// add writes a file to an archive. It belongs to root there, whoever has made it.
func add(t *tar.Writer, e entry, at time.Time) error {
	data, err := os.ReadFile(e.from)
	if err != nil {
		return err
	}
	return addText(t, e.to, e.mode, data, at)
}

func addText(t *tar.Writer, name string, mode fs.FileMode, data []byte, at time.Time) error {
	err := t.WriteHeader(&tar.Header{
		Typeflag: tar.TypeReg, Name: strings.TrimPrefix(name, "/"), Mode: int64(mode), Size: int64(len(data)), ModTime: at,
	})
	if err != nil {
		return err
	}
	_, err = t.Write(data)
	return err
}
