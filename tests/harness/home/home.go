package home

import (
	"cmp"
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Isolated is the environment variable that tells a child process that a test has already chosen its home.
const Isolated = "SLUICE_TEST_HOME"

// own is the home directory chosen for this process, or "" if the process has inherited its home. The directory does not
// exist until something is written to it.
var own = isolate()

func isolate() string {
	if !testing.Testing() || os.Getenv(Isolated) != "" {
		return ""
	}
	keep := func(name, path string) { _ = os.Setenv(name, cmp.Or(os.Getenv(name), path)) }
	if dir, err := os.UserHomeDir(); err == nil {
		keep("GOPATH", filepath.Join(dir, "go"))
		keep("GIT_CONFIG_GLOBAL", filepath.Join(dir, ".gitconfig"))
	}
	if dir, err := os.UserCacheDir(); err == nil {
		keep("GOCACHE", filepath.Join(dir, "go-build"))
	}
	if dir, err := os.UserConfigDir(); err == nil {
		keep("GOENV", filepath.Join(dir, "go", "env"))
	}
	_, _ = os.Unsetenv("SLUICE_URL"), os.Unsetenv("SLUICE_CONTEXT") // they would lead a test's commands to the developer's routers
	dir := filepath.Join(os.TempDir(), "sluice-home-"+rand.Text())
	apply(dir, func(name, value string) { _ = os.Setenv(name, value) })
	return dir
}

// Env returns the variables that make dir the home on Linux, macOS and Windows, as NAME=VALUE.
func Env(dir string) []string {
	config := filepath.Join(dir, ".config")
	return []string{
		Isolated + "=" + dir, "HOME=" + dir, "USERPROFILE=" + dir,
		"XDG_CONFIG_HOME=" + config, "AppData=" + config, "XDG_STATE_HOME=" + filepath.Join(dir, ".local", "state"),
	}
}

func apply(dir string, set func(name, value string)) {
	for _, variable := range Env(dir) {
		name, value, _ := strings.Cut(variable, "=")
		set(name, value)
	}
}

// New gives the process an empty home until the test ends.
func New(t testing.TB) { apply(t.TempDir(), t.Setenv) }

// Remove deletes whatever the tests have written to the home of this process. TestMain calls it.
func Remove() {
	if own != "" {
		_ = os.RemoveAll(own)
	}
}
