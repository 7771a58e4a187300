package main

import (
	"strings"
	"testing"
)

func TestTable(t *testing.T) {
	baseline, err := parse("# old\nTestA\tgone\t1\tms\nTestA\tRSS\t40\tMiB\n")
	if err != nil {
		t.Fatal(err)
	}
	now, err := parse("# new\nTestB\trate\t7\tmsg/s\nTestA\tRSS\t50\tMiB\n")
	if err != nil {
		t.Fatal(err)
	}
	const want = `
this run: new
baseline: old

    this run     baseline  change  figure
TestA
       50.00        40.00    +25%  RSS (MiB)
           -         1.00       -  gone (ms)
TestB
        7.00            -       -  rate (msg/s)
`
	if got := table(baseline, now); got != want {
		t.Errorf("got%s\nwant%s", got, want)
	}
}

func TestMalformedLineIsNamed(t *testing.T) {
	for _, line := range []string{"TestA RSS 40 MiB", "TestA\tRSS\tmuch\tMiB"} {
		if _, err := parse("# comment\n" + line); err == nil || !strings.HasPrefix(err.Error(), "line 2:") {
			t.Errorf("%q: %v", line, err)
		}
	}
}
