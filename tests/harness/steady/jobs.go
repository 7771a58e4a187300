package steady

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	goamqp "github.com/Azure/go-amqp"
)

// Jobs runs several producers and one worker on an address. The producers treat the outcomes released and modified as
// success, as go-amqp's Send does, and resend a job only after an error. The worker takes five seconds to come back when it
// loses its connection.
type Jobs struct {
	address           string
	ending            atomic.Bool
	cancel            context.CancelFunc
	producers, worker sync.WaitGroup
	sent, retries     atomic.Int64

	done  map[any]bool // the jobs received; only the worker uses done and twice until End
	twice int64
}

// A Result counts jobs.
type Result struct{ Sent, Done, Twice, Retries int64 }

// StartJobs starts six producers and the worker. url is called for each connection.
func StartJobs(address string, url func() string) *Jobs {
	ctx, cancel := context.WithCancel(context.Background())
	j := &Jobs{address: address, cancel: cancel, done: map[any]bool{}}
	for range 6 {
		j.producers.Go(func() { j.produce(ctx, url) })
	}
	j.worker.Go(func() { again(ctx, url, func(s *goamqp.Session) error { return j.work(ctx, s) }) })
	return j
}

func (j *Jobs) produce(ctx context.Context, url func() string) {
	ctx, finish := context.WithCancel(ctx)
	defer finish()
	job := j.sent.Add(1)
	again(ctx, url, func(session *goamqp.Session) error {
		out, err := session.NewSender(ctx, j.address, nil)
		if err != nil {
			return err
		}
		for ; ; job = j.sent.Add(1) {
			time.Sleep(300 * time.Millisecond)
			if err := out.Send(ctx, &goamqp.Message{Value: job}, nil); err != nil {
				j.retries.Add(1)
				return err
			}
			if j.ending.Load() {
				finish()
				return nil
			}
		}
	})
}

func (j *Jobs) work(ctx context.Context, session *goamqp.Session) error {
	defer time.Sleep(5 * time.Second)
	in, err := session.NewReceiver(ctx, j.address, &goamqp.ReceiverOptions{Credit: 10})
	for err == nil {
		var m *goamqp.Message
		if m, err = in.Receive(ctx, nil); err != nil {
			break
		}
		if j.done[m.Value] {
			j.twice++
		}
		j.done[m.Value] = true
		err = in.AcceptMessage(ctx, m)
	}
	return err
}

// End gives the producers a minute to finish their last jobs.
func (j *Jobs) End() Result {
	j.ending.Store(true)
	defer time.AfterFunc(time.Minute, j.cancel).Stop()
	j.producers.Wait()
	j.cancel()
	j.worker.Wait()
	return Result{Sent: j.sent.Load(), Done: int64(len(j.done)), Twice: j.twice, Retries: j.retries.Load()}
}
