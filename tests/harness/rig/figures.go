package rig

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// suite is the name of the package under test.
var suite = func() string {
	dir, _ := os.Getwd()
	return filepath.Base(dir)
}()

// Record reports a measurement that depends on the machine and its load, and so must not fail a test. The name must be
// unique within the test and the same in every run. If SLUICE_FIGURES names a file, the measurement is appended to it, and
// "make pressure" lists it beside the baseline.
func Record(t testing.TB, name string, value float64, unit string) {
	t.Helper()
	Report(t, "%s: %.2f %s", name, value, unit)
	path := os.Getenv("SLUICE_FIGURES")
	if path == "" {
		return
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	Must(t, err)
	_, err = fmt.Fprintf(f, "%s/%s\t%s\t%.2f\t%s\n", suite, t.Name(), name, value, unit)
	Must(t, errors.Join(err, f.Close()))
}

// RecordTime records a duration.
func RecordTime(t testing.TB, name string, d time.Duration) {
	t.Helper()
	Record(t, name, 1000*d.Seconds(), "ms")
}

// RecordMemory records a number of bytes.
func RecordMemory(t testing.TB, name string, bytes int64) {
	t.Helper()
	Record(t, name, float64(bytes)/(1<<20), "MiB")
}
