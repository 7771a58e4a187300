package interop

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	goamqp "github.com/Azure/go-amqp"

	"sluice/tests/harness"
)

// Without its workaround, the guide's rhea worker gives some jobs the outcome of their neighbour.
func TestGuideNodeWorkerOutcomes(t *testing.T) {
	all := parts(t, "deploy/guide/clients.md")
	i := slices.IndexFunc(all, func(p part) bool { return p.title == "A worker in Node" })
	if i < 0 {
		t.Fatal("clients.md has no worker in Node")
	}
	b := harness.Start(t, harness.Listeners("", "address {\n prefix: jobs\n workQueue: yes\n}\n"))
	_, port, _ := net.SplitHostPort(b.Addr())
	var out output
	out.start(t, programs["js"](t, strings.Replace(all[i].find("js")[0], "port: 5672", "port: "+port, 1)))

	sender := dialGo(t, b.URL(), nil).sender("jobs", nil)
	isBad := func(job int) bool { return job%7 == 1 } // so that bad jobs fall on each place in the worker's credit of 10
	var receipts []goamqp.SendReceipt
	for job := range 300 {
		body := fmt.Sprintf(`{"file": "%d.png"}`, job)
		if isBad(job) {
			body = "not JSON"
		}
		receipt, err := sender.SendWithReceipt(ctx(t), &goamqp.Message{Value: body}, nil)
		must(t, err)
		receipts = append(receipts, receipt)
	}
	for job, receipt := range receipts {
		outcome, err := receipt.Wait(ctx(t))
		must(t, err)
		var want goamqp.DeliveryState = new(goamqp.StateAccepted)
		if isBad(job) {
			want = new(goamqp.StateRejected)
		}
		if fmt.Sprintf("%T", outcome) != fmt.Sprintf("%T", want) {
			t.Errorf("job %d has the outcome %T, want %T", job, outcome, want)
		}
	}
}
