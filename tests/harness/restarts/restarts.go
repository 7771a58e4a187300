package restarts

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"sluice/tests/harness"
	"sluice/tests/raw"
)

const (
	address = "orders"

	ingress     = "sluice_deliveries_ingress_total"
	underWay    = "sluice_messages_under_way"
	clientBytes = `sluice_class_bytes_total{class="endpoint",direction="in"}`
)

// Test sends 1,000 messages through one router, and in both directions through an edge and two interior routers.
//
// The command connects to $APP_URL. As a producer, it sends a message to $APP_TARGET for each input line "named BODY". If $APP_SOURCE
// is set, it is a consumer instead, which prints "received BODY" before it accepts a message, and closes its connection on SIGTERM.
func Test(t *testing.T, command ...string) {
	harness.NeedLinux(t, "SIGSTOP")
	t.Run("one router", func(t *testing.T) {
		t.Parallel()
		router := harness.Start(t, harness.Loopback)
		exercise(t, command, router, router)
	})
	for _, path := range []struct{ name, from, to string }{{"from an edge", "E", "B"}, {"to an edge", "B", "E"}} {
		t.Run(path.name, func(t *testing.T) {
			t.Parallel()
			mesh := harness.StartMesh(t, harness.Pair().WithEdge("E", "A"))
			if missing := mesh.WaitTrunks(); missing != "" {
				t.Fatal(missing)
			}
			exercise(t, command, mesh.Router(path.from), mesh.Router(path.to))
		})
	}
}

// A run is a producer at the router from, and a consumer at the router to.
type run struct {
	t        *testing.T
	command  []string
	from, to *harness.Binary

	producer io.Writer
	consumer *exec.Cmd
	output   <-chan string // of the consumer; closed when it has ended

	sent       int
	received   map[int]bool
	duplicates int
}

func exercise(t *testing.T, command []string, from, to *harness.Binary) {
	r := &run{t: t, command: command, from: from, to: to, received: map[int]bool{}}
	r.startConsumer()
	r.startProducer()
	r.send(200)
	r.awaitAll("at the start")

	r.send(200)
	r.breakUpload()
	r.send(200)
	r.awaitAll("after a broken upload")

	r.restartConsumer(syscall.SIGTERM)
	r.awaitAll("after the consumer has closed")
	r.restartConsumer(syscall.SIGKILL)
	r.awaitAll("after the consumer has crashed")
	t.Logf("%d messages arrived, with %d duplicates", len(r.received), r.duplicates)
}

// process prepares the command. The end of the test kills it.
func (r *run) process(router *harness.Binary, env ...string) *exec.Cmd {
	cmd := exec.CommandContext(r.t.Context(), r.command[0], r.command[1:]...)
	cmd.Env = append(append(os.Environ(), "APP_URL="+router.URL()), env...)
	cmd.Stderr = r.t.Output()
	harness.DieWithTest(cmd)
	r.t.Cleanup(func() { _ = cmd.Wait() })
	return cmd
}

func (r *run) startProducer() {
	cmd := r.process(r.from, "APP_TARGET="+address)
	stdin, err := cmd.StdinPipe()
	r.must(err)
	r.must(cmd.Start())
	r.producer = stdin
}

func (r *run) startConsumer() {
	r.consumer = r.process(r.to, "APP_SOURCE="+address)
	stdout, err := r.consumer.StdoutPipe()
	r.must(err)
	r.must(r.consumer.Start())
	output := make(chan string, 10_000) // room for all messages, so that the consumer never waits for the test
	go func() {
		defer close(output)
		for lines := bufio.NewScanner(stdout); lines.Scan(); {
			output <- lines.Text()
		}
	}()
	r.output = output
}

// send hands the next n messages to the producer, and does not wait for it.
func (r *run) send(n int) {
	for range n {
		r.sent++
		_, err := fmt.Fprintln(r.producer, "named", r.sent)
		r.must(err)
	}
}

// receive reads the consumer's output until done returns true or the consumer ends, and reports whether it is still running.
func (r *run) receive(when string, done func() bool) (running bool) {
	timeout := time.After(harness.Patience)
	for !done() {
		select {
		case line, running := <-r.output:
			if !running {
				return false
			}
			n, err := strconv.Atoi(strings.TrimPrefix(line, "received "))
			if err != nil || n < 1 || n > r.sent {
				r.t.Fatalf("%s, the consumer has got a message that nobody has sent: %.80q", when, line)
			}
			if r.received[n] {
				r.duplicates++
			}
			r.received[n] = true
		case <-timeout:
			r.t.Fatalf("%s, the consumer is silent, and has %d of %d messages", when, len(r.received), r.sent)
		}
	}
	return true
}

func (r *run) awaitAll(when string) {
	if !r.receive(when, func() bool { return len(r.received) == r.sent }) {
		r.t.Fatalf("%s, the consumer has ended with %d of %d messages", when, len(r.received), r.sent)
	}
}

// restartConsumer ends the consumer while messages are on their way to it, and starts the next one after the router has taken a
// message that no consumer has. All earlier messages must have been received.
func (r *run) restartConsumer(signal syscall.Signal) {
	for _, router := range []*harness.Binary{r.to, r.from} { // else a producer may still wait for an outcome
		router.WaitMetric(underWay, "0", func(v float64) bool { return v == 0 })
	}
	offset := r.from.Metric(ingress) - float64(r.sent)
	awaitUnreceived := func() {
		r.from.WaitMetric(ingress, "more than have been received", func(v float64) bool {
			return v-offset > float64(len(r.received)) || r.from.Metric(underWay) > 0
		})
	}
	resume := harness.Suspend(r.t, r.consumer)
	r.send(100)
	awaitUnreceived()
	r.must(r.consumer.Process.Signal(signal))
	resume()
	r.receive("while it ends", func() bool { return false })
	r.send(100)
	awaitUnreceived()
	r.startConsumer()
}

// breakUpload resets the connection of another sender after the router has read most of its message of 2 MB.
func (r *run) breakUpload() {
	const size, part = 2_000_000, 1_500_000
	before := r.from.Metric(clientBytes)
	conn, err := raw.Dial(r.from.Addr(), raw.Options{})
	r.must(err)
	defer conn.Abort()
	sender := conn.MustSession().MustSender(address, raw.SenderOptions{})
	if sender.Stream(size, io.LimitReader(raw.NewNoise(1), part), false) == nil {
		r.t.Fatal("the upload is complete")
	}
	r.from.WaitMetric(clientBytes, "half of the upload", func(v float64) bool { return v > before+size/2 })
}

func (r *run) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}
