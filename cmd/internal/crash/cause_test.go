package crash

import "testing"

func TestCauseOfAReport(t *testing.T) {
	const unknown = "fatal error of the Go runtime, whose reason is in the standard error output"
	for report, want := range map[string]string{
		"\npanic: a\x1bb\n\ngoroutine 1 [running]:": "panic: a\ufffdb",
		"goroutine 1 [running]:\nmain.main()":       unknown,
		"runtime stack:\nruntime.throw()":           unknown,
	} {
		if got := cause(report); got != want {
			t.Errorf("%q: got %q, want %q", report, got, want)
		}
	}
}
