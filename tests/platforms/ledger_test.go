//go:build linux

package platforms

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/tests/harness"
)

// storedQueues is the configuration that a ledger needs. The queue "worked" has a worker while jobs are sent, so its files are marked,
// rewritten and deleted under traffic. The queue "backlog" has none until the end, so all its jobs must come from the disk.
const storedQueues = `address:
  - {prefix: worked, workQueue: true, acceptWhen: stored}
  - {prefix: backlog, workQueue: true, acceptWhen: stored}
`

// A ledger sends numbered jobs to a router that is killed again and again, and records what becomes of them.
type ledger struct {
	router string // host and port

	mu       sync.Mutex // guards the fields below
	sent     uint64
	accepted []uint64
	received map[uint64]bool
	repeats  int
	damaged  int
}

func newLedger(router string) *ledger { return &ledger{router: router, received: map[uint64]bool{}} }

// bodyOf returns the content of a job. Most fit into a block of the disk, and every 50th spans many.
func bodyOf(number uint64) []byte {
	var seed [32]byte
	binary.LittleEndian.PutUint64(seed[:], number)
	source := rand.NewChaCha8(seed)
	limit := 2 << 10
	if number%50 == 0 {
		limit = 256 << 10
	}
	body := make([]byte, 1+rand.New(source).IntN(limit))
	_, _ = source.Read(body) // it never fails
	return body
}

// connect opens a session that ends with ctx. It closes the socket, because a killed machine would not answer a close frame.
func (l *ledger) connect(ctx context.Context, t *testing.T) *goamqp.Session {
	t.Helper()
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", l.router)
	must(t, err)
	context.AfterFunc(ctx, func() { _ = socket.Close() })
	conn, err := goamqp.NewConn(ctx, socket, nil)
	must(t, err)
	session, err := conn.NewSession(ctx, nil)
	must(t, err)
	return session
}

// send sends a new job, and returns its number once it is accepted. Sender.Send would also take released and modified for success.
func (l *ledger) send(ctx context.Context, sender *goamqp.Sender) (uint64, error) {
	l.mu.Lock()
	l.sent++
	number := l.sent
	l.mu.Unlock()
	job := goamqp.NewMessage(bodyOf(number))
	job.Properties = &goamqp.MessageProperties{MessageID: number}
	receipt, err := sender.SendWithReceipt(ctx, job, nil)
	if err != nil {
		return 0, err
	}
	outcome, err := receipt.Wait(ctx)
	if err != nil {
		return 0, err
	}
	if _, ok := outcome.(*goamqp.StateAccepted); !ok {
		return 0, fmt.Errorf("job %d has the outcome %#v", number, outcome)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.accepted = append(l.accepted, number)
	return number, nil
}

// work receives and accepts one job, and returns its number.
func (l *ledger) work(ctx context.Context, worker *goamqp.Receiver) (uint64, error) {
	job, err := worker.Receive(ctx, nil)
	if err != nil {
		return 0, err
	}
	var number uint64
	if job.Properties != nil {
		number, _ = job.Properties.MessageID.(uint64)
	}
	l.mu.Lock()
	switch {
	case number == 0 || !bytes.Equal(job.GetData(), bodyOf(number)):
		l.damaged++
	case l.received[number]:
		l.repeats++
	default:
		l.received[number] = true
	}
	l.mu.Unlock()
	return number, worker.AcceptMessage(ctx, job)
}

// killUnderTraffic runs 16 senders and a worker, and calls kill when the router has accepted the given number of jobs. The clients go
// on until kill returns.
func (l *ledger) killUnderTraffic(t *testing.T, jobs int, kill func()) {
	t.Helper()
	var clients sync.WaitGroup
	defer clients.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), 2*harness.Patience)
	defer cancel()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)

	worker, err := l.connect(ctx, t).NewReceiver(ctx, "worked", &goamqp.ReceiverOptions{Credit: 20})
	must(t, err)
	clients.Go(func() {
		for {
			if _, err := l.work(ctx, worker); err != nil {
				fail(err)
				return
			}
		}
	})
	accepted := make(chan struct{}, jobs)
	session := l.connect(ctx, t)
	for _, queue := range slices.Repeat([]string{"worked", "backlog"}, 8) {
		sender, err := session.NewSender(ctx, queue, nil)
		must(t, err)
		clients.Go(func() {
			for {
				if _, err := l.send(ctx, sender); err != nil {
					fail(err)
					return
				}
				select {
				case accepted <- struct{}{}:
				default:
				}
			}
		})
	}
	for i := range jobs {
		select {
		case <-accepted:
		case <-ctx.Done():
			t.Fatalf("the traffic has ended after %d of %d jobs: %v", i, jobs, context.Cause(ctx))
		}
	}
	kill()
}

// audit drains the queues, and fails the test if an accepted job is lost or any job is damaged.
func (l *ledger) audit(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*harness.Patience)
	defer cancel()
	begin := time.Now()
	session := l.connect(ctx, t)
	for _, queue := range []string{"worked", "backlog"} {
		sender, err := session.NewSender(ctx, queue, nil)
		must(t, err)
		last, err := l.send(ctx, sender) // jobs leave the disk in order, so this one marks the end
		must(t, err)
		worker, err := session.NewReceiver(ctx, queue, &goamqp.ReceiverOptions{Credit: 200})
		must(t, err)
		for number := uint64(0); number != last; {
			number, err = l.work(ctx, worker)
			must(t, err)
		}
		must(t, worker.Close(ctx)) // the router has all outcomes when it answers
	}
	lost := slices.DeleteFunc(slices.Clone(l.accepted), func(number uint64) bool { return l.received[number] })
	t.Logf("%d jobs sent, %d accepted, %d received, %d repeats; drained in %v",
		l.sent, len(l.accepted), len(l.received), l.repeats, time.Since(begin).Round(time.Second))
	if len(lost) > 0 || l.damaged > 0 {
		t.Errorf("%d jobs are damaged, and %d accepted jobs are lost, beginning with %v", l.damaged, len(lost), lost[:min(len(lost), 10)])
	}
}
