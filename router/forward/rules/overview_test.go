package rules

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"sluice/links/settle"
)

var update = flag.Bool("update", false, "rewrite testdata/rules.txt")

const overviewHeading = `What each kind of address does with a complete, unsettled message on a link with a target, for an ordinary receiver.
It leaves out the short waits for a receiver that is expected back, and the keeping of messages that the next router may return.
A client normally gets no new credit while there is no receiver. A shared subscription without workers accepts on arrival.
"go test ./router/forward/rules -update" writes this file.

`

// overviewRow returns the columns of the overview for one address and sender.
func overviewRow(r Rules) string {
	isClient := r.From == client
	keep := r.Keep(Attempt{Complete: true, Protectable: isClient, SpareMemory: true})
	wait := r.Wait(Unroutable{Subscribed: true, Held: isClient && r.Holds(), FromEdge: r.From.Peer == Router})
	var retry string
	switch period := r.RetryPeriod(Retried{Unattended: r.From.Accepted, ForBroker: r.Address == waypoint}); {
	case !keep.Covers(settle.AfterRefusal):
		retry = "-"
	case period == 0:
		retry = "a few times"
	case period == Forever:
		retry = "for ever"
	case period < time.Minute:
		retry = fmt.Sprint(period.Seconds(), " seconds")
	default:
		retry = fmt.Sprint(period.Minutes(), " minutes")
	}
	acceptance := [...]string{"when done", "on arrival", AcceptWhenStored: "when stored"}[r.Acceptance(false)]
	if r.From.Accepted {
		acceptance = "already"
	}
	return strings.Join([]string{
		map[settle.Keep]string{
			settle.KeepNot: "-", settle.KeepForDeparture: "a loss, in spare memory", settle.KeepForLoss: "a loss", settle.KeepForRefusal: "a loss or refusal",
		}[keep],
		[...]string{"no", "yes", "no", "yes, if from an edge"}[wait],
		acceptance,
		retry,
		[...]string{"outcome", "dead letter", "given up"}[r.End(Failure{OwnJob: r.IsJob() && r.From.Peer != Router})],
	}, "\t")
}

func TestOverview(t *testing.T) {
	var text strings.Builder
	text.WriteString(overviewHeading)
	var rows []string
	add := func(name string, a Address, senders ...Origin) {
		for _, from := range senders {
			sender := map[Origin]string{
				client: "client", router: "router", broker: "broker", publisher: "publisher", accepted: "accepted job", deadLetter: "dead letter",
				{Peer: Disk}: "disk",
			}[from]
			rows = append(rows, name+"\t"+sender+"\t"+overviewRow(Rules{a, from}))
		}
	}
	add("ordinary", ordinary, client, router, broker)
	add("with a fallback", withFallback, client)
	add("redeliver", redelivering, client, router, broker)
	add("waypoint", waypoint, client, deadLetter)
	add("workQueue", workQueue, client, router, broker, accepted, deadLetter)
	add("acceptWhen: queued", accepting, client, router)
	add("acceptWhen: stored", Address{Settings: &Settings{WorkQueue: true, Redeliver: true, AcceptStored: true}}, client, Origin{Peer: Disk}, router, deadLetter)
	add("deadLetterAddress", deadLettered, client, router, broker, accepted)
	add("singleActive", singleActive, client, router, broker)
	add("messageGroups", grouped, client, router, broker)
	add("shared subscription", shared, publisher, router, accepted)
	add("durable subscription", durable, publisher, router, accepted)
	add("exclusive subscription", exclusive, publisher, router)
	add("declared subscription", declared, publisher, router, accepted)
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	if _, err := fmt.Fprintln(w, "ADDRESS\tSENDER\tKEPT FOR\tWAITS\tACCEPTED\tRETRIED\tIN THE END\n"+strings.Join(rows, "\n")); err != nil {
		t.Fatal(err)
	}
	if err := w.Flush(); err != nil {
		t.Fatal(err)
	}
	const path = "testdata/rules.txt"
	if *update {
		if err := os.WriteFile(path, []byte(text.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(path); err != nil || text.String() != string(want) {
		t.Errorf("the rules differ from %s (%v); if that is intended, run the test with -update:\n%s", path, err, text.String())
	}
}
