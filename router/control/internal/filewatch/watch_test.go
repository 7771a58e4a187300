package filewatch

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func write(path, text string) error {
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600))
}

func link(target, path string) error {
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.Symlink(target, path+".new"), os.Rename(path+".new", path))
}

func TestEveryWayToReplaceAFile(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs Unix for symbolic links")
	}
	const path = "live/cert"
	for name, install := range map[string]func(v string) error{
		"in place": func(v string) error { return write(path, v) },
		"rename":   func(v string) error { return errors.Join(write(path+v, v), os.Rename(path+v, path)) },
		"link target rewritten": func(v string) error {
			if v == "a" {
				return errors.Join(write("archive/cert", v), link("../archive/cert", path))
			}
			return write("archive/cert", v)
		},
		"certbot":        func(v string) error { return errors.Join(write("archive/"+v, v), link("../archive/"+v, path)) },
		"directory link": func(v string) error { return errors.Join(write(v+"/cert", v), link(v, "live")) },
		"directory replaced": func(v string) error {
			return errors.Join(write(v+"/cert", v), os.RemoveAll("live"), os.Rename(v, "live"))
		},
		"Kubernetes": func(v string) error {
			return errors.Join(write("live/"+v+"/cert", v), link(v, "live/..data"), link("..data/cert", path))
		},
	} {
		for _, watched := range []string{path, "live"} {
			t.Chdir(t.TempDir())
			synctest.Test(t, func(t *testing.T) {
				loaded := make(chan string, 100)
				go Run(t.Context(), []string{watched}, func() (bool, error) {
					data, err := os.ReadFile(path)
					loaded <- string(data)
					return true, err
				}, func(error) {})
				for _, version := range []string{"a", "bb", "ccc", "dddd"} {
					if err := install(version); err != nil {
						t.Fatal(err)
					}
					time.Sleep(3 * time.Second)
					synctest.Wait()
					if n := len(loaded); n != 1 || <-loaded != version {
						t.Fatalf("%s, watching %s: %d reloads, want one of %q", name, watched, n, version)
					}
				}
			})
		}
	}
}

func TestFailureIsReportedOnceAndRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var attempts atomic.Int32
		reports := make(chan error, 100)
		go Run(t.Context(), []string{t.TempDir()}, func() (bool, error) {
			if attempts.Add(1) < 4 {
				return false, os.ErrPermission
			}
			return true, nil
		}, func(err error) { reports <- err })
		time.Sleep(2 * time.Minute)
		if len(reports) != 2 || !slices.Equal([]error{<-reports, <-reports}, []error{os.ErrPermission, nil}) || attempts.Load() != 4 {
			t.Errorf("want one failure and one success in 4 attempts; made %d", attempts.Load())
		}
	})
}
