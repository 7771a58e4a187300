package e2e

import (
	"fmt"
	"testing"
	"time"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/forward/traffic"
)

func TestTransactionLastsForItsJob(t *testing.T) {
	o := localOptions(shortTransactions)
	o.Addresses = []config.Address{
		{Prefix: "plain", UnsettledTimeout: time.Minute},
		{Prefix: "long", WorkQueue: true, UnsettledTimeout: time.Minute},
		{Prefix: "short", WorkQueue: true, UnsettledTimeout: 10 * time.Second},
		{Prefix: "jobs", WorkQueue: true},
	}
	for _, c := range []struct {
		sources []string
		seconds time.Duration
		failure string
	}{
		{[]string{"long"}, 55, ""},
		{[]string{"plain", "long", "short"}, 45, ""},
		{[]string{"short"}, 15, ""},
		{[]string{"long"}, 61, "unsettledTimeoutSeconds"},
		{[]string{"short"}, 21, "unsettledTimeoutSeconds"},
		{[]string{"plain"}, 55, ""},
		{[]string{"plain"}, 61, "unsettledTimeoutSeconds"},
		{[]string{"jobs"}, 600, ""},
		{[]string{"unconfigured"}, 600, ""},
		{[]string{"jobs", "long"}, 55, ""},
		{[]string{"jobs", "short"}, 21, "unsettledTimeoutSeconds"},
		{[]string{"long", "jobs"}, 61, "unsettledTimeoutSeconds"},
	} {
		t.Run(fmt.Sprint(c.sources, c.failure), bubbles(func(t *testing.T) {
			n := localNetwork(t, o)
			worker, sender := n.client().declare(), n.client()
			for _, address := range c.sources {
				in := worker.consumer(address)
				sender.transfer(sender.producer(address), noState, txnMessage("", 1, 10), false)
				wantNumbers(t, worker.settleAll(in, inTxn(worker.txn, messaging.Accepted)), 1)
				defer worker.settleAll(in, messaging.Accepted)
			}
			n.pass(c.seconds * time.Second)
			if err := worker.discharge(false); c.failure != "" {
				wantTxnError(t, err, amqp.CondTransactionRollback, c.failure)
			} else if err != nil {
				t.Fatal(err)
			}
		}))
	}
}

// The worker sends a result before it has received anything, and commits long after the listener's timeout.
func TestLongTransactionCommits(t *testing.T) {
	onEachCoordinator(t, shortTransactions, func(t *testing.T, n *txnNetwork) {
		worker, other := n.client().declare(), n.farClient()
		jobs, results := worker.consumer("from"), other.consumer("to")
		worker.post(worker.producer("to"), "", 2, 10)
		job := other.transfer(other.producer("from"), noState, txnMessage("", 1, 10), false)
		wantNumbers(t, worker.settleAll(jobs, inTxn(worker.txn, messaging.Accepted)), 1)
		n.pass(5 * time.Minute)
		commit := worker.ask(dischargeBody(worker.txn, false))
		n.pass(time.Second)
		wantNumbers(t, other.settleAll(results, messaging.Accepted), 1)
		n.pass(time.Second)
		if err := worker.rejection(commit); err != nil || other.outcome(job).Kind != messaging.StateAccepted {
			t.Fatalf("the commit: %v; the job: %v", err, other.outcome(job).Kind)
		}
	})
}

// The transaction has no time limit, but an accepted job must not end with the router.
func TestShutdownSavesTheJobOfAnOpenTransaction(t *testing.T) {
	bubbles(func(t *testing.T) {
		o := localOptions(shortTransactions)
		o.Addresses = []config.Address{
			{Prefix: "q", WorkQueue: true, AcceptWhen: "queued", DeadLetterAddress: "failed"}, {Prefix: "failed", WorkQueue: true},
		}
		n := localNetwork(t, o)
		worker, other := n.client().declare(), n.client()
		jobs, letters := worker.consumer("q"), other.consumer("failed")
		other.transfer(other.producer("q"), noState, txnMessage("", 1, 10), false)
		wantNumbers(t, worker.settleAll(jobs, inTxn(worker.txn, messaging.Accepted)), 1)
		n.near.Stop()
		for range 100 {
			n.pass(100 * time.Millisecond)
			if saved := other.settleAll(letters, messaging.Accepted); len(saved) > 0 {
				return
			}
		}
		t.Error("the job has not become a dead letter")
	})(t)
}

// Qpid JMS accepts a job in its transaction before the work. This receiver has no other job that could time out.
func TestTransactedReceiverLosesItsRole(t *testing.T) {
	for _, timeout := range []time.Duration{5 * time.Second, 30 * time.Second} {
		t.Run(timeout.String(), bubbles(func(t *testing.T) {
			o := localOptions(shortTransactions)
			o.Addresses = []config.Address{{Prefix: "q", SingleActive: true, UnsettledTimeout: timeout}}
			n := localNetwork(t, o)
			hung, standby, sender := n.client().declare(), n.client(), n.client()
			first := hung.receiver("q")
			hung.Write(Flow(first.handle, 0, 1))
			second, out := standby.consumer("q"), sender.producer("q")
			for i := range 3 {
				sender.transfer(out, noState, txnMessage("", i, 10), false)
			}
			n.pass(time.Second / 2) // or the transaction would time out at the instant of a sweep, and either could come first
			wantNumbers(t, hung.settleAll(first, inTxn(hung.txn, messaging.Accepted)), 1)
			n.pass(max(timeout, 20*time.Second) + time.Second)
			wantNumbers(t, standby.settleAll(second, messaging.Accepted), 3)
			wantTxnError(t, hung.discharge(false), amqp.CondTransactionRollback, "unsettledTimeoutSeconds")
			n.finish()
		}))
	}
}

func TestTransactedReceiverKeepsItsRoleForTheLongerTimeout(t *testing.T) {
	for prefetched := range 2 {
		t.Run(fmt.Sprint(prefetched), bubbles(func(t *testing.T) {
			o := localOptions(shortTransactions)
			o.Addresses = []config.Address{{Prefix: "q", SingleActive: true, UnsettledTimeout: 5 * time.Second}}
			n := localNetwork(t, o)
			slow, sender := n.client().declare(), n.client()
			in := slow.consumer("q")
			n.client().consumer("q")
			out := sender.producer("q")
			sender.transfer(out, noState, txnMessage("", 0, 10), false)
			wantNumbers(t, slow.settleAll(in, inTxn(slow.txn, messaging.Accepted)), 1)
			for range prefetched {
				sender.transfer(out, noState, txnMessage("", 1, 10), false)
			}
			n.pass(15 * time.Second)
			if err := slow.discharge(false); err != nil {
				t.Fatal(err)
			}
			slow.settleAll(in, messaging.Accepted)
		}))
	}
}

// Qpid JMS accepts a job in its transaction before the work, so a hung worker has no unsettled delivery.
func TestProblems_TransactedWorker(t *testing.T) {
	o := jobQueues
	o.Limits.LocalTransactions = true
	// begin returns the worker, and a function that has it accept one more job in its transaction.
	begin := func(t *testing.T, address string) (n *txnNetwork, worker *txnClient, take func()) {
		n = localNetwork(t, o)
		worker, other := n.client().declare(), n.client()
		jobs, producer := worker.consumer(address), other.producer(address)
		return n, worker, func() {
			other.transfer(producer, noState, txnMessage("", 1, 10), false)
			wantNumbers(t, worker.settleAll(jobs, inTxn(worker.txn, messaging.Accepted)), 1)
		}
	}
	for address, advice := range map[string]string{"jobs": "unsettledTimeoutSeconds", "plain": "Close its connection"} {
		for _, rollback := range []bool{false, true} {
			t.Run(fmt.Sprintf("hangs at %s, rollback=%v", address, rollback), bubbles(func(t *testing.T) {
				n, worker, take := begin(t, address)
				take()
				wait(25)
				wantProblems(t, "at first", n.near)
				wait(20)
				wantStuck(t, n.near, fmt.Sprintf("has 1 message from %q and does not settle it", address), advice)
				if s := n.near.Inside().Snapshot(); s.LinksStuck != 1 || s.OldestUnsettled < 45*time.Second {
					t.Errorf("%d stuck links, and the oldest unsettled message is %v old", s.LinksStuck, s.OldestUnsettled)
				}
				if err := worker.discharge(rollback); err != nil {
					t.Fatal(err)
				}
				wait(15)
				wantProblems(t, "after the discharge", n.near)
			}))
		}
	}
	t.Run("within the timeout", bubbles(func(t *testing.T) {
		n, _, take := begin(t, "long")
		take()
		wait(300)
		wantProblems(t, "during a long job", n.near)
		rows := n.near.Inside().Traffic()
		if queue := traffic.WorkQueueOf(&rows[0]); queue == nil || queue.Oldest == 0 || rows[0].Unsettled != 1 {
			t.Errorf("the job does not count as unfinished: %+v, %+v", rows[0], queue)
		}
	}))
	t.Run("batch", bubbles(func(t *testing.T) {
		n, _, take := begin(t, "jobs")
		for range 6 {
			take()
			wait(20)
			wantProblems(t, "while it takes jobs", n.near)
		}
		wait(25)
		wantStuck(t, n.near, `has 6 messages from "jobs" and does not settle them`, "unsettledTimeoutSeconds")
	}))
}
