package uploads

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/tests/harness"
	"sluice/tests/raw"
)

var (
	streamed = flag.Bool("uploads.streamed", false, "set wholeBytes: 0 in the tests of broken uploads")
	patience = flag.Duration("uploads.timeout", harness.Patience, "how long the tests of broken uploads wait for a message")
)

// A Receiver connects a library to a source, and returns a channel with the size of each body that it then receives and accepts. The
// channel is closed if the library fails.
type Receiver func(t *testing.T, url, source string) <-chan string

// Process returns a Receiver that runs a command with the URL and the source as further arguments. It prints one size a line.
func Process(name string, args ...string) Receiver {
	return func(t *testing.T, url, source string) <-chan string {
		cmd := exec.CommandContext(t.Context(), name, args...)
		cmd.Args = append(cmd.Args, url, source)
		cmd.Stderr = t.Output()
		harness.DieWithTest(cmd)
		stdout, err := cmd.StdoutPipe()
		must(t, err)
		must(t, cmd.Start())
		sizes := make(chan string, 100)
		go func() {
			defer close(sizes)
			for lines := bufio.NewScanner(stdout); lines.Scan(); {
				sizes <- lines.Text()
			}
		}()
		t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test kills it
		return sizes
	}
}

const (
	jobs  = "jobs"
	topic = "news/today"

	// forwardTime lets the beginning of a streamed message reach the receiver. For a gathered one, there is no event to wait for.
	forwardTime = 500 * time.Millisecond
)

// A fault breaks off an upload from the edge router E1, through the interior router A, to the edge router E2.
type fault struct {
	name   string
	inject func(r *run, size int)
}

var faults = []fault{
	{"sender", (*run).killSender},
	{"router", func(r *run, size int) {
		r.stallLastHop(size)
		r.mesh.Router("A").Kill()
		r.mesh.Proxy("E2-A").Cut()
		r.mesh.Start("A")
	}},
	{"line", func(r *run, size int) {
		r.stallLastHop(size)
		r.mesh.Proxy("E2-A").Reset()
	}},
}

// Test checks that a receiver goes on after broken uploads, and never sees a part of a message.
func Test(t *testing.T, receiver Receiver) {
	for _, size := range []int{300_000, 20_000_000} {
		for _, address := range []struct{ kind, name string }{{"queue", jobs}, {"topic", topic}} {
			for _, f := range faults {
				t.Run(fmt.Sprintf("%d/%s/%s", size, address.kind, f.name), func(t *testing.T) {
					t.Parallel()
					r := start(t, receiver, address.name)
					r.exchange(1)
					f.inject(r, size)
					r.mesh.Proxy("E2-A").Heal()
					r.awaitTrunks()
					for small := 2; small <= 4; small++ {
						r.exchange(small)
					}
					if address.name == jobs && r.sent[strconv.Itoa(size)] {
						r.await(size, func() {}) // a work queue retries a job that had arrived completely
					}
					if n := r.mesh.Router("E2").Metric("sluice_deliveries_aborted_total"); n != 0 {
						t.Errorf("the receiver has been sent %v aborted deliveries", n)
					}
				})
				if os.Getenv("SLUICE_FULL") == "" {
					return
				}
			}
		}
	}
}

// A run is a mesh with a receiver at E2.
type run struct {
	t       *testing.T
	mesh    *harness.Mesh
	address string
	sizes   <-chan string

	sent, received map[string]bool // the sizes of complete messages
}

func start(t *testing.T, receiver Receiver, address string) *run {
	jobs, news := "", "wholeBytes: 32Mi" // the default at a topic is below the largest message
	if *streamed {
		jobs, news = "wholeBytes: 0", "wholeBytes: 0"
	}
	plan := harness.Line(1).WithEdge("E1", "A").WithEdge("E2", "A")
	plan.Proxied, plan.Self = true, "memoryLimit: 512Mi\nstuckDeliverySeconds: 3\nshutdownTimeoutSeconds: 0"
	plan.Entities = fmt.Sprintf("address {\nprefix: jobs\nworkQueue: yes\n%s\n}\naddress {\nprefix: news\ndistribution: topic\n%s\n}\n", jobs, news)
	r := &run{t: t, mesh: harness.StartMesh(t, plan), address: address, sent: map[string]bool{}, received: map[string]bool{}}
	r.awaitTrunks()
	r.sizes = receiver(t, "amqp://"+r.mesh.Addr("E2"), address)
	return r
}

func (r *run) awaitTrunks() {
	if missing := r.mesh.WaitTrunks(); missing != "" {
		r.t.Fatal(missing)
	}
}

// dial attaches a sender at E1.
func (r *run) dial() (*raw.Conn, *raw.Sender) {
	conn, err := raw.Dial(r.mesh.Addr("E1"), raw.Options{})
	must(r.t, err)
	r.t.Cleanup(conn.Abort)
	return conn, conn.MustSession().MustSender(r.address, raw.SenderOptions{})
}

// exchange sends a message of so many bytes, and waits until the library has received it.
func (r *run) exchange(size int) {
	_, sender := r.dial()
	send := func() { must(r.t, sender.Send(raw.Data(make([]byte, size)), false)) }
	send()
	r.sent[strconv.Itoa(size)] = true
	r.await(size, func() {
		if r.address == topic && sender.Credit() > 0 { // a topic discards messages until all routers know the subscription
			send()
		}
	})
}

// await waits until the library has received a message of so many bytes, and calls retry at intervals meanwhile.
func (r *run) await(size int, retry func()) {
	timeout, interval := time.After(*patience), time.Tick(250*time.Millisecond)
	for !r.received[strconv.Itoa(size)] {
		select {
		case got, running := <-r.sizes:
			if !running {
				r.t.Fatal("the receiver has ended")
			}
			if !r.sent[got] {
				r.t.Fatalf("the receiver has got a message of %s bytes, which nobody has sent", got)
			}
			r.received[got] = true
		case <-interval:
			retry()
		case <-timeout:
			stat := exec.CommandContext(r.t.Context(), harness.Path(r.t), "stat", "problems", "--url", r.mesh.Router("E2").URL())
			problems, _ := stat.CombinedOutput() // a problem makes it fail
			r.t.Fatalf("the receiver has not got the message of %d bytes\n%s", size, problems)
		}
	}
}

// killSender resets the connection of a sender that has sent nine tenths of its message.
func (r *run) killSender(size int) {
	conn, sender := r.dial()
	part := size / 10 * 9
	if sender.Stream(int64(size), io.LimitReader(raw.NewNoise(1), int64(part)), false) == nil {
		r.t.Fatal("the upload is complete")
	}
	time.Sleep(forwardTime)
	conn.Abort()
}

// stallLastHop sends a complete message, and freezes the line to E2 when two thirds of it have passed.
func (r *run) stallLastHop(size int) {
	line := r.mesh.Proxy("E2-A")
	var carried atomic.Int64
	var frozen atomic.Bool
	line.Tap(func(_, direction int, b []byte) {
		if direction == harness.Back && carried.Add(int64(len(b))) >= int64(size/3*2) {
			line.Tap(nil)
			line.Freeze()
			frozen.Store(true)
		}
	})
	conn, sender := r.dial()
	r.sent[strconv.Itoa(size)] = true
	var sending sync.WaitGroup
	sending.Go(func() { _ = sender.Stream(int64(size), raw.NewNoise(1), false) }) // the fault may end it
	r.t.Cleanup(func() {
		conn.Abort()
		sending.Wait()
	})
	if !harness.Eventually(harness.Patience, frozen.Load) {
		r.t.Fatalf("only %d bytes have reached E2", carried.Load())
	}
	time.Sleep(forwardTime)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
