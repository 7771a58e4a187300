package brokers

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	"sluice/tests/harness"
)

// The commands work with RabbitMQ, and end when their work is done: it does not answer a closing
// detach, ends the session at a drain, and has no addresses for replies of its own.
func TestCommandsWithRabbit(t *testing.T) { commands(t, sharedRabbit(t), "/queues/answers") }

func commands(t *testing.T, r *rabbit, replyTo string) {
	binary := harness.Path(t)
	run := func(want string, args ...string) {
		t.Helper()
		c := exec.CommandContext(ctx(t), binary, args...)
		c.Env = append(c.Environ(), "SLUICE_URL=amqp://"+r.addr())
		out, _ := c.CombinedOutput()
		if !strings.Contains(string(out), want) {
			t.Errorf("sluice %s: %q, want %q", strings.Join(args, " "), out, want)
		}
	}
	run("sent 3 messages", "send", "orders", "one", "two", "three")
	run("one\ntwo\nthree\nreceived 3 messages", "receive", "orders", "--drain")
	run("received 0 messages", "receive", "orders", "--drain")
	run("sent 1 message (4 B), accepted", "send", "orders", "four", "--presettled=false")
	run("four\n", "receive", "orders", "--count", "1", "--release")
	run("four\n", "receive", "orders", "--count", "1")
	// A run leaves nothing in the queue for the next.
	for range 2 {
		run("moved 500 messages", "bench", "--count", "500")
	}
	run("received 0 messages", "receive", "bench.0", "--drain")

	service := exec.CommandContext(ctx(t), binary, "reply", "upper", "--exec", "tr a-z A-Z", "--count", "1", "--url", "amqp://"+r.addr())
	must(t, service.Start())
	run("HELLO\n", "request", "upper", "hello", "--reply-to", replyTo, "--timeout", harness.Patience.Round(time.Second).String())
	must(t, service.Wait())
	run("with --reply-to ADDRESS, the replies can come from a queue instead", "request", "upper", "hello")
	run("no queue 'none'", "receive", "/amq/queue/none")
	run("is RabbitMQ, but this command works only with sluice and Qpid Dispatch", "stat", "links")
}
