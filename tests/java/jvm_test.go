package java

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"sluice/tests/harness"
)

// cheap are JVM options that minimize CPU time in short runs.
var cheap = []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xms128m", "-Xmx1g", "-XX:-UsePerfData"}

// A jvm is a Java process that has printed its first line.
type jvm struct {
	cmd       *exec.Cmd
	firstLine string
}

// startJVM runs java with the given options, main class and arguments. The
// process dies with the test binary at the latest.
func startJVM(t testing.TB, options []string, args ...string) *jvm {
	t.Helper()
	cmd := exec.Command(harness.Tool(t, "java"), "-cp", classPath(t),
		fmt.Sprint("-Dsluice.timeout=", timeout.Milliseconds()), fmt.Sprint("-Dsluice.full=", full))
	// Without access to Unsafe, Netty cannot free the buffers with which Artemis reads its journal at a restart.
	cmd.Args = append(cmd.Args, "--sun-misc-unsafe-memory-access=allow", "--enable-native-access=ALL-UNNAMED")
	cmd.Args = append(append(cmd.Args, options...), args...)
	harness.DieWithTest(cmd)
	log := io.Discard
	if *showLog {
		log, cmd.Stderr = os.Stderr, os.Stderr
	}
	stdout, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	j := &jvm{cmd: cmd}
	watchdog := time.AfterFunc(2*harness.Patience, j.kill)
	defer watchdog.Stop()
	output := bufio.NewReader(stdout)
	line, err := output.ReadString('\n')
	if err != nil {
		j.kill()
		t.Fatalf("java %v did not start; -java.log shows why", args)
	}
	j.firstLine = strings.TrimSpace(line)
	go func() { _, _ = io.Copy(log, output) }() // PN_TRACE_FRM=1 prints frames there
	return j
}

// kill ends the process as a crash would. It may have ended already.
func (j *jvm) kill() {
	_ = j.cmd.Process.Kill()
	_, _ = j.cmd.Process.Wait()
}
