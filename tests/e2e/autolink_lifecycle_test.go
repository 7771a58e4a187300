package e2e

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/tests/harness/bubble"
)

// Artemis may have assigned a message to a link that it has drained. Only the end of that link frees the message.
func TestAutoLink_DrainedLinkToArtemisIsReplaced(t *testing.T) {
	const artemis = "apache-activemq-artemis"
	for name, c := range map[string]struct {
		product, capability string
		next                string // what the next receiver does
		replaced            bool
	}{
		"queue":                     {artemis, "queue", "", true},
		"subscription":              {artemis, "topic", "", false},
		"other broker":              {"other", "queue", "", false},
		"a receiver has credit":     {artemis, "queue", "stays", false},
		"a receiver without credit": {artemis, "queue", "idles", true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := bubble.New(t, bubble.Options{AutoLinks: []config.AutoLink{{Address: "q", ContainerID: "broker", In: true, Capabilities: c.capability}}})
				p := r.Accept(config.Connector{Role: config.RoleRouteContainer})
				login(p)
				p.Write(openAs(t, "broker", c.product))
				channel := answer(p)[0].Channel
				first := r.Receiver("first", "q", 10)
				p.Until("the receiver's credit", "flow link-credit=10")
				first.Drop()
				p.Until("the credit is taken back", "flow drain")
				p.Write(On(channel, Drain(Flow(0, 10, 0))))
				synctest.Wait()
				switch c.next {
				case "stays":
					r.Receiver("next", "q", 10)
				case "idles":
					next := r.Receiver("next", "q", 0)
					time.Sleep(3 * time.Second)
					if len(p.All("detach")) > 0 {
						t.Fatal("the link is replaced although the address has a receiver")
					}
					next.Drop()
				}
				time.Sleep(2500 * time.Millisecond)
				if replaced := len(p.All("detach")) > 0; replaced != c.replaced {
					t.Fatalf("replaced: %t\n%s", replaced, p.Trace())
				}
				if l := r.AutoLinks()[0]; l.LastError != "" || l.Failures != 0 {
					t.Errorf("the auto-link has failed: %+v", l)
				}
			})
		})
	}
}

func TestAutoLink_ReportsFailuresUntilItIsAttached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{
			AutoLinks: []config.AutoLink{{Name: "jobs", Address: "q", ContainerID: "broker"}, {Address: "r", ContainerID: "absent"}},
			LogLevels: logging.AtLeast(logging.Info),
		})
		const absent = `inactive "the container \"absent\" is not connected" failures=0 retry=false link=false`
		check := func(want string) {
			t.Helper()
			synctest.Wait()
			var got []string
			for _, l := range r.AutoLinks() {
				got = append(got, fmt.Sprintf("%s %q failures=%d retry=%t link=%t", l.Oper, l.LastError, l.Failures, l.Retry > 0, l.Link != 0))
			}
			if diff := cmp.Diff([]string{want, absent}, got); diff != "" {
				t.Errorf("(-want +got)\n%s", diff)
			}
		}
		p := broker(r)
		check(`attaching "" failures=0 retry=false link=false`)
		for failures := 1; failures <= 3; failures++ {
			channel := p.Until("another attempt", "attach").Channel
			p.Write(beginAnswer(channel), On(channel, &frames.End{Error: amqp.Errorf(amqp.CondNotFound, "no queue")}))
			check(fmt.Sprintf(`failed "no queue" failures=%d retry=true link=false`, failures))
			time.Sleep(r.AutoLinks()[0].Retry + 10*time.Millisecond)
		}
		answer(p)
		check(`active "" failures=0 retry=false link=true`)

		var lines []string
		for _, l := range r.Logs().Recent(100) {
			if strings.HasPrefix(l.Text, "an auto-link") {
				lines = append(lines, regexp.MustCompile(`(retry|conn)=\S+`).ReplaceAllString(l.Text, "$1=*"))
			}
		}
		const link = " name=jobs address=q dir=out container=broker conn=*"
		want := []string{ // the third failure is logged only at the level debug
			"an auto-link has failed and will be tried again" + link + ` error=no queue failures=1 retry=*`,
			"an auto-link has failed and will be tried again" + link + ` error=no queue failures=2 retry=*`,
			"an auto-link is attached" + link,
		}
		if !slices.Equal(lines, want) {
			t.Errorf("log: %q", lines)
		}
	})
}
