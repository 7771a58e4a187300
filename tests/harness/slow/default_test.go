package slow

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// inChild skips a test that only TestWhichTestsRun needs, in the processes that it starts.
func inChild(t *testing.T) {
	if os.Getenv("SLOW_TEST_CHILD") == "" {
		t.Skip("a part of TestWhichTestsRun")
	}
}

func TestChildSlow(t *testing.T) {
	inChild(t)
	Test(t)
}

func TestChildBulk(t *testing.T) {
	inChild(t)
	Bulk(t)
}

func TestChildMissing(t *testing.T) {
	inChild(t)
	Missing(t, "a tool")
}

func TestWhichTestsRun(t *testing.T) {
	result := regexp.MustCompile(`--- (\w+): TestChild`)
	for _, c := range []struct{ env, flags, want string }{ // want has the results of Slow, Bulk and Missing
		{"", "", "SKIP SKIP SKIP"},
		{"CI=true", "", "SKIP SKIP SKIP"},
		{"", "-test.short", "SKIP SKIP SKIP"},
		{"", "-test.short=false", "PASS PASS SKIP"},
		{"", "-test.short=false -test.short", "SKIP SKIP SKIP"},
		{"", "-test.run=Child", "PASS PASS SKIP"},
		{"", "-test.run=Child -test.short", "SKIP SKIP SKIP"},
		{"", "-test.bench=.", "PASS PASS SKIP"},
		{"SLUICE_FULL=1", "", "PASS PASS SKIP"},
		{"SLUICE_SLOW=1", "-test.short", "PASS SKIP SKIP"},
		{"SLUICE_BIN=sluice", "-test.short", "SKIP SKIP FAIL"},
		{"SLUICE_BIN=sluice", "-test.short=false", "PASS PASS FAIL"},
	} {
		cmd := exec.Command(os.Args[0], strings.Fields("-test.v -test.skip=TestWhichTestsRun "+c.flags)...)
		cmd.Env = append(os.Environ(), strings.Fields("SLOW_TEST_CHILD=1 SLUICE_FULL= SLUICE_SLOW= SLUICE_BIN= "+c.env)...)
		out, _ := cmd.CombinedOutput()
		var results []string
		for _, m := range result.FindAllStringSubmatch(string(out), -1) {
			results = append(results, m[1])
		}
		if got := strings.Join(results, " "); got != c.want {
			t.Errorf("%s go test %s: got %s, want %s\n%s", c.env, c.flags, got, c.want, out)
		}
	}
}
