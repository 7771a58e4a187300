package main

import (
	"os"
	"slices"
	"testing"
	"testing/fstest"
)

func TestSelectsTestsInFakeTime(t *testing.T) {
	got, err := fakeTimeTests(fstest.MapFS{
		"a_test.go": {Data: []byte(`package p
			func TestDirect(t *testing.T) { synctest.Test(t, nil) }
			func TestTable(t *testing.T) { cases[0](t) }
			func TestRealClock(t *testing.T) { time.Sleep(1) }`)},
		"b_test.go": {Data: []byte(`package p
			var cases = []func(*testing.T){rig{}.play}
			func (rig) play(t *testing.T) { synctest.Test(t, nil) }`)},
	})
	if want := []string{"TestDirect", "TestTable"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

func TestReportsEachFailingSeed(t *testing.T) {
	if _, err := os.Stat("/bin/sh"); err != nil {
		t.Skip(err)
	}
	t.Chdir(t.TempDir())
	t.Setenv("SEED", "5")
	if err := os.WriteFile("odd", []byte("#!/bin/sh\necho; exit $((SEED % 2))\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	err := run(4, []string{"./odd"})
	if want := "SEED=5 failed: exit status 1\nSEED=7 failed: exit status 1"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}
