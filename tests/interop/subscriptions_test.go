package interop

import (
	"net"
	"regexp"
	"strings"
	"testing"

	goamqp "github.com/Azure/go-amqp"

	"sluice/tests/harness"
	"sluice/tests/harness/terminal"
)

// topicRouter has the configuration of the guide, in which sensors is a topic.
func topicRouter(t *testing.T) (*harness.Binary, part) {
	intro := parts(t, "deploy/guide/subscriptions.md")[1]
	return harness.Start(t, strings.Replace(terminal.Conf(t, intro.find("yaml")[0]), "port: 5672", "port: 0", 1)), intro
}

func TestSubscriptions(t *testing.T) {
	b, _ := topicRouter(t)
	url := "amqp://" + b.AMQP[0]
	t.Run("proton", func(t *testing.T) { play(t, proton(t), "subscriptions", url) })
	t.Run("rhea", func(t *testing.T) { play(t, rhea(t), "subscriptions", url) })
	t.Run("go-amqp", func(t *testing.T) {
		c := dialGo(t, url, nil)
		with := func(f goamqp.LinkFilter) *goamqp.ReceiverOptions {
			return &goamqp.ReceiverOptions{Filters: []goamqp.LinkFilter{f}}
		}
		if _, err := c.session.NewReceiver(ctx(t), "sensors/go/a", with(goamqp.NewSelectorFilter("celsius > > 1"))); err == nil || !strings.Contains(err.Error(), "position 11") {
			t.Errorf("a malformed selector: %v", err)
		}
		var receivers []*goamqp.Receiver
		for _, source := range []string{"sensors/go/a", "sensors/go/*", "$share/s/sensors/go/#"} {
			for _, f := range []goamqp.LinkFilter{
				goamqp.NewSelectorFilter("celsius > 30"),
				goamqp.NewLinkFilter("sql-filter", 0x120, "p.subject != 'mild' AND celsius % 2 = 0"),
				goamqp.NewLinkFilter("amqp:properties-filter", 0, map[goamqp.Symbol]any{"subject": "&p:h"}),
				goamqp.NewLinkFilter("amqp:application-properties-filter", 0, map[string]any{"celsius": 34}),
			} {
				receivers = append(receivers, c.receiver(source, with(f)))
			}
		}
		reading := func(subject string, celsius int) *goamqp.Message {
			return &goamqp.Message{Properties: &goamqp.MessageProperties{Subject: &subject}, ApplicationProperties: map[string]any{"celsius": celsius}, Value: subject}
		}
		s := c.sender("sensors/go/a", nil)
		mild, hot := c.send(s, reading("mild", 21)), c.send(s, reading("hot", 34))
		for i, r := range receivers {
			m, err := r.Receive(ctx(t), nil)
			if err != nil || m.Value != "hot" {
				t.Fatalf("receiver %d: %v, %v", i, m, err)
			}
			must(t, r.AcceptMessage(ctx(t), m))
		}
		for _, state := range []goamqp.DeliveryState{<-mild, <-hot} {
			if _, ok := state.(*goamqp.StateAccepted); !ok {
				t.Errorf("outcome %v", state)
			}
		}
	})
}

// Each receiver of the guide's example prints what stands below its command.
func TestGuideSubscriptions(t *testing.T) {
	b, intro := topicRouter(t)
	_, port, _ := net.SplitHostPort(b.AMQP[0])
	c := &terminals{dir: t.TempDir(), ports: map[string]string{"5672": port}}
	run := func(line string) string {
		out, err := c.command(t, line).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
		return string(out)
	}
	wants := map[*output]string{}
	for _, step := range strings.Split(intro.find("console")[0], "$ sluice ")[1:] {
		line, want, _ := strings.Cut(step, "\n")
		if want == "" {
			run(line)
			continue
		}
		out := new(output)
		out.start(t, c.command(t, line))
		wants[out] = want
		if !harness.Eventually(harness.Patience, func() bool { return strings.Count(run("stat subscriptions"), "sensors/") == len(wants) }) {
			t.Fatalf("%s: no subscription\n%s", line, out)
		}
	}
	for out, want := range wants {
		out.want(t, want)
	}
	for line, want := range map[string]string{
		"stat subscriptions": `sensors/# +archive .* 1 +3 +0 +0 .*\nsensors/\*/temperature .* 1 +1 +1 +0 .* celsius > 30 +- +-\n`,
		"stat addresses":     `subscription +\$share/archive/sensors/# `,
	} {
		if got := run(line); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%s:\n%s", line, got)
		}
	}
}
