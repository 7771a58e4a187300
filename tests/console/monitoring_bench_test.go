package console

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/tests/harness"
	"sluice/tests/harness/rig"
	"sluice/tests/raw"
)

// BenchmarkMonitoring reports the router's CPU time for a scrape and for some commands, with many work queues, absent durable
// subscriptions or message groups. Ten times the size should cost at most about ten times as much. Run it with -benchtime 20x.
func BenchmarkMonitoring(b *testing.B) {
	for _, c := range []struct {
		name, section string
		fill          func(b *testing.B, addr string, size int)
	}{
		{"queues", "workQueue: yes", fillQueues},
		{"subscriptions", "distribution: topic", fillSubscriptions},
		{"groups", "messageGroups: yes", fillGroups},
	} {
		for _, size := range []int{2000, 20_000} {
			b.Run(fmt.Sprint(c.name, "/", size), func(b *testing.B) {
				r := harness.Start(b, "listener {\n host: 127.0.0.1\n port: 0\n}\nlistener {\n host: 127.0.0.1\n port: 0\n http: yes\n}\n"+
					"log {\n module: DEFAULT\n enable: notice+\n}\naddress {\n prefix: jobs\n "+c.section+"\n}\n")
				c.fill(b, r.Addr(), size)
				time.Sleep(11 * time.Second) // unsettled messages count as overdue after ten seconds
				timeMonitoring(b, r)
			})
		}
	}
}

func timeMonitoring(b *testing.B, r *harness.Binary) {
	run := func(name string, f func(b *testing.B)) {
		b.Run(name, func(b *testing.B) {
			before := r.CPU()
			for b.Loop() {
				f(b)
			}
			b.ReportMetric((r.CPU()-before).Seconds()*1000/float64(b.N), "router-ms/op")
		})
	}
	run("metrics", func(*testing.B) { r.Get("/metrics") })
	for _, line := range []string{
		"stat general", "stat queues jobs/1777", "stat addresses jobs/1777", "stat links jobs/1777", "stat links --limit 10", "stat subscriptions",
		`manage query traffic --body {"orderBy":["-waiting"],"limit":1000,"totals":true}`,
	} {
		name, _, _ := strings.Cut(line, " --body")
		run(name, func(b *testing.B) {
			command := exec.CommandContext(b.Context(), harness.Path(b), append(strings.Fields(line), "--url", r.URL())...)
			if out, err := command.CombinedOutput(); err != nil {
				b.Fatalf("%v: %.300s", err, out)
			}
		})
	}
}

// inSessions calls f for 0 to n-1, with a new connection for each hundred.
func inSessions(b *testing.B, addr string, n int, f func(s *raw.Session, i int)) (conns []*raw.Conn) {
	var s *raw.Session
	for i := range n {
		if i%100 == 0 {
			c := rig.Dial(b, addr, raw.Options{Container: fmt.Sprint("client-", i)})
			conns, s = append(conns, c), c.MustSession()
		}
		f(s, i)
	}
	return conns
}

func sendToEach(b *testing.B, addr string, size int) {
	inSessions(b, addr, size, func(s *raw.Session, i int) {
		rig.Must(b, rig.Sender(b, s, fmt.Sprint("jobs/", i), raw.SenderOptions{}).Send(raw.Numbered(nil, 100, 0), false))
	})
}

func fillQueues(b *testing.B, addr string, size int) {
	inSessions(b, addr, size, func(s *raw.Session, i int) {
		rig.Receiver(b, s, fmt.Sprint("jobs/", i), raw.ReceiverOptions{Credit: 10})
	})
	sendToEach(b, addr, size)
}

// fillSubscriptions leaves a message waiting for each of the subscriptions.
func fillSubscriptions(b *testing.B, addr string, size int) {
	durable := func(a *frames.Attach) {
		a.Source.Durable, a.Source.ExpiryPolicy = 2, "never"
		a.Source.Capabilities = []amqp.Symbol{"topic"}
	}
	for _, c := range inSessions(b, addr, size, func(s *raw.Session, i int) {
		rig.Receiver(b, s, fmt.Sprint("jobs/", i), raw.ReceiverOptions{Name: fmt.Sprint("sub", i), Attach: durable})
	}) {
		c.Abort()
	}
	sendToEach(b, addr, size)
}

// fillGroups has each sender send two jobs to each of ten groups. The workers settle nothing.
func fillGroups(b *testing.B, addr string, size int) {
	inSessions(b, addr, size/100, func(s *raw.Session, i int) {
		rig.Receiver(b, s, "jobs/1777", raw.ReceiverOptions{Name: fmt.Sprint("worker", i), Credit: 200, Manual: true})
	})
	inSessions(b, addr, size/10, func(s *raw.Session, i int) {
		out := rig.Sender(b, s, "jobs/1777", raw.SenderOptions{})
		for job := range 20 {
			m := goamqp.Message{Properties: &goamqp.MessageProperties{GroupID: new(fmt.Sprint(i, "-", job/2))}, Value: "job"}
			encoded, err := m.MarshalBinary()
			rig.Must(b, err)
			rig.Must(b, out.Send(encoded, false))
		}
	})
}
