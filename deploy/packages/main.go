package main

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	r := release{}
	flag.StringVar(&r.root, "root", "../..", "`folder` of the source code")
	flag.StringVar(&r.out, "out", "../../dist", "`folder` for the packages; its old files are deleted")
	flag.StringVar(&r.version, "version", "", "`version` of the packages (default: what deploy/version.sh prints)")
	targets := flag.String("targets", "linux/amd64,linux/arm64,darwin/amd64,darwin/arm64,windows/amd64", "systems and processors")
	only := flag.String("only", "archive,deb,rpm,image,chart,sbom", "what to make")
	flag.Parse()
	if err := r.make(strings.Split(*targets, ","), strings.Split(*only, ",")); err != nil {
		fmt.Fprintln(os.Stderr, "packages:", err)
		os.Exit(1)
	}
}

// makers are the kinds of packages, and the systems that have them.
var makers = []struct {
	kind, system string // an empty system is any
	make         func(*release, *program) error
}{
	{"archive", "", (*release).archive},
	{"deb", "linux", (*release).deb},
	{"rpm", "linux", (*release).rpm},
	{"image", "linux", (*release).image},
}

func (r *release) make(targets, kinds []string) (err error) {
	for _, path := range []*string{&r.root, &r.out} {
		if *path, err = filepath.Abs(*path); err != nil {
			return err
		}
	}
	if err := r.identify(); err != nil {
		return err
	}
	if r.work, err = os.MkdirTemp("", "sluice-packages-"); err != nil {
		return err
	}
	defer os.RemoveAll(r.work)
	if err := os.RemoveAll(r.out); err != nil {
		return err
	}
	if err := os.MkdirAll(r.out, 0o755); err != nil {
		return err
	}
	var programs []*program
	for _, t := range targets {
		system, processor, _ := strings.Cut(t, "/")
		p, err := r.build(system, processor)
		if err != nil {
			return err
		}
		programs = append(programs, p)
	}
	if err := r.texts(programs); err != nil {
		return err
	}
	for _, p := range programs {
		for _, m := range makers {
			if slices.Contains(kinds, m.kind) && (m.system == "" || m.system == p.system) {
				if err := m.make(r, p); err != nil {
					return fmt.Errorf("%s for %s/%s: %w", m.kind, p.system, p.processor, err)
				}
			}
		}
	}
	if slices.Contains(kinds, "chart") {
		if err := r.chart(); err != nil {
			return err
		}
	}
	if slices.Contains(kinds, "sbom") {
		if err := r.sbom(programs); err != nil {
			return err
		}
	}
	return r.checksums()
}

// create makes a file in the folder for packages, and says so.
func (r *release) create(name string) (*os.File, error) {
	fmt.Println(filepath.Join(r.out, name))
	return os.Create(filepath.Join(r.out, name))
}

// checksums writes what "sha256sum -c SHA256SUMS" checks.
func (r *release) checksums() error {
	files, err := os.ReadDir(r.out)
	if err != nil {
		return err
	}
	var sums strings.Builder
	for _, f := range files {
		data, err := os.ReadFile(filepath.Join(r.out, f.Name()))
		if err != nil {
			return err
		}
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(data), f.Name())
	}
	return os.WriteFile(filepath.Join(r.out, "SHA256SUMS"), []byte(sums.String()), 0o644)
}
