package e2e

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/tests/harness/bubble"
	rawclient "sluice/tests/raw"
)

// The message log for transactions and brokers. Package reports tests the other kinds of message.

var loggedIDs = config.Limits{LogMessages: 1 << slices.Index(config.ComponentNames, "message-id")}

func enableMessageLog(t *testing.T, r *bubble.Router) {
	if err := r.Logs().Set(logging.Setting{Module: logging.Message, Enable: new(logging.AtLeast(logging.Trace))}); err != nil {
		t.Fatal(err)
	}
}

var loggedOutcome = regexp.MustCompile(`^message ended .*\bid=(\S+) address=(\S+) outcome=(\S+)`)

// wantLoggedOutcomes checks the ID, address and outcome of all lines.
func wantLoggedOutcomes(t *testing.T, r *bubble.Router, want ...string) {
	t.Helper()
	var got []string
	for _, l := range r.Logs().Recent(1000) {
		if m := loggedOutcome.FindStringSubmatch(l.Text); m != nil {
			got = append(got, strings.Join(m[1:], " "))
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("the log has %q, want %q", got, want)
	}
}

func (c *txnClient) sendWithID(l *clientLink, state messaging.DeliveryState, id, to string) uint32 {
	m := rawclient.To(to)
	m.Properties.MessageID, m.Body = id, id
	payload, err := m.Append(nil)
	if err != nil {
		c.T.Fatal(err)
	}
	return c.transfer(l, state, payload, false)
}

func TestMessageLog_Transactions(t *testing.T) {
	for name, target := range map[string]string{"named": "q", "anonymous": ""} {
		t.Run(name, func(t *testing.T) {
			onEachCoordinator(t, loggedIDs, func(t *testing.T, n *txnNetwork) {
				enableMessageLog(t, n.near)
				receiver, client := n.farClient(), n.client().declare()
				in, out := receiver.consumer("q"), client.producer(target)
				client.sendWithID(out, inTxn(client.txn, noState), "undone", "q")
				if err := client.discharge(true); err != nil {
					t.Fatal(err)
				}
				client.declare().sendWithID(out, inTxn(client.txn, noState), "retried", "q")
				client.ask(dischargeBody(client.txn, false))
				receiver.settleAll(in, messaging.Released)
				wantLoggedOutcomes(t, n.near, "undone q rolled-back")
				receiver.settleAll(in, messaging.Accepted)

				client.declare().sendWithID(out, inTxn(client.txn, noState), "bad", "q")
				client.ask(dischargeBody(client.txn, false))
				receiver.settleAll(in, messaging.Rejected(amqp.Errorf("app:bad", "no")))

				client.declare().sendWithID(out, inTxn(client.txn, noState), "refused", "q")
				client.ask(dischargeBody(client.txn, false))
				receiver.settleAll(in, messaging.Modified(true, true, nil))
				refused := "refused q rolled-back"
				if n.broker != nil { // which has committed by then
					refused = "refused q dropped"
				}
				wantLoggedOutcomes(t, n.near, "undone q rolled-back", "retried q accepted", "bad q rejected", refused)
			})
		})
	}
}

func TestMessageLog_Brokers(t *testing.T) {
	for name, c := range map[string]struct{ target, to string }{
		"link route": {"orders", "orders"}, "anonymous": {"", "orders"}, "auto-link": {"stage", "stage"},
	} {
		t.Run(name, func(t *testing.T) {
			onEachTxnPath(t, bubble.Options{Limits: loggedIDs}, func(t *testing.T, n *txnNetwork) {
				enableMessageLog(t, n.near)
				client := n.client()
				out := client.producer(c.target)
				client.outcome(client.sendWithID(out, noState, "plain", c.to))
				client.declare()
				client.outcome(client.sendWithID(out, inTxn(client.txn, noState), "transacted", c.to))
				client.commit()
				n.pass(time.Second)
				wantLoggedOutcomes(t, n.near, "plain "+c.to+" accepted", "transacted "+c.to+" posted")
			})
		})
	}
}
