package main

import (
	"bytes"
	"debug/buildinfo"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"
)

// A release is one run.
type release struct {
	root, out string
	work      string // for files that are not kept
	version   string // 1.2.3, or 1.2.3+TIME.COMMIT for a commit after it
	time      time.Time
}

// A program is sluice for one system and processor.
type program struct {
	system, processor string
	path              string
	info              *buildinfo.BuildInfo
}

// run runs a command in the folder of the source and returns what it prints.
func (r *release) run(env []string, name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Env = r.root, append(os.Environ(), env...)
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%q failed (%w)\n%s", name+" "+strings.Join(args, " "), err, &errs)
	}
	return strings.TrimSpace(string(out)), nil
}

// identify finds out the version and the time of what is built.
func (r *release) identify() error {
	seconds := os.Getenv("SOURCE_DATE_EPOCH")
	if seconds == "" {
		var err error
		if seconds, err = r.run(nil, "git", "log", "-1", "--format=%ct"); err != nil {
			return fmt.Errorf("the time of the last commit is not known; outside of a git clone, set SOURCE_DATE_EPOCH. The cause: %w", err)
		}
	}
	n, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil {
		return fmt.Errorf("SOURCE_DATE_EPOCH is %q, but must be seconds since 1970", seconds)
	}
	r.time = time.Unix(n, 0).UTC()
	if r.version != "" {
		r.version = strings.TrimPrefix(r.version, "v")
		return nil
	}
	if r.version, err = r.run(nil, "sh", "deploy/version.sh"); err != nil {
		return fmt.Errorf("the version is not known; use -version. The cause: %w", err)
	}
	return nil
}

// build makes sluice for a system and a processor. What the caller has set for Go does not count.
func (r *release) build(system, processor string) (*program, error) {
	p := &program{system: system, processor: processor, path: filepath.Join(r.work, system+"_"+processor, "sluice")}
	_, err := r.run([]string{
		"CGO_ENABLED=0", "GOOS=" + system, "GOARCH=" + processor, "GOAMD64=v1", "GOARM64=v8.0", "GOFLAGS=", "GOEXPERIMENT=", "GOWORK=off",
	}, "go", "build", "-trimpath", "-gcflags=all=-dwarf=false", "-buildvcs=false",
		"-ldflags", "-s -w -buildid= -X main.version="+r.version, "-o", p.path, "./cmd/sluice")
	if err != nil {
		return nil, err
	}
	p.info, err = buildinfo.ReadFile(p.path)
	return p, err
}

// texts writes manual pages, scripts for shells and licences to the folders man, completion and
// licences. The commands themselves say what is in the first two.
func (r *release) texts(programs []*program) error {
	var here *program
	for _, p := range programs {
		if p.system == runtime.GOOS && p.processor == runtime.GOARCH {
			here = p
		}
	}
	if here == nil {
		var err error
		if here, err = r.build(runtime.GOOS, runtime.GOARCH); err != nil {
			return err
		}
	}
	pages, err := r.run(nil, here.path, "manual")
	if err != nil {
		return err
	}
	for page := range strings.FieldsSeq(pages) {
		if err := r.say(here, "man/"+page, "manual", page); err != nil {
			return err
		}
	}
	for shell, name := range map[string]string{"bash": "sluice.bash", "zsh": "_sluice", "fish": "sluice.fish"} {
		if err := r.say(here, "completion/"+name, "completion", shell); err != nil {
			return err
		}
	}
	return r.licences(programs)
}

// say writes what a command prints to a file.
func (r *release) say(p *program, name string, args ...string) error {
	text, err := r.run(nil, p.path, args...)
	if err != nil {
		return err
	}
	return r.keep(name, text+"\n")
}

func (r *release) keep(name, text string) error {
	path := filepath.Join(r.work, name)
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644))
}
