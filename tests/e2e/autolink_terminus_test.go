package e2e

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

func autoLinkSection(attributes string) string {
	return "autoLink {\naddress: q\ncontainerId: broker\nphase: 0\n" + attributes + "\n}\n"
}

func TestAutoLink_Terminus(t *testing.T) {
	c, problems := config.LoadText("r.conf", autoLinkSection("direction: out\ncapabilities: queue")+autoLinkSection(`direction: in
name: news
capabilities: topic, shared
durability: unsettled-state
filters: {"x:offset": 9007199254740993, "named": {"descriptor": 371, "value": {"subject": "a"}}}`), config.Options{})
	if c == nil {
		t.Fatal(problems)
	}
	filters, _ := encoding.AppendAny(nil, encoding.Map{
		{Key: amqp.Symbol("named"), Value: encoding.Described{Descriptor: uint64(371), Value: encoding.Map{{Key: amqp.Symbol("subject"), Value: "a"}}}},
		{Key: amqp.Symbol("x:offset"), Value: encoding.Described{Descriptor: amqp.Symbol("x:offset"), Value: int64(9007199254740993)}},
	})
	synctest.Test(t, func(t *testing.T) {
		list := answer(broker(bubble.New(t, bubble.Options{AutoLinks: c.AutoLinks})))
		var out, in frames.Attach
		if list[0].Decode(&out); fmt.Sprint(out.Target.Target.Capabilities) != "[queue]" || out.Target.Target.Outlives() {
			t.Error(list[0].Text)
		}
		list[1].Decode(&in)
		if s := in.Source; in.Name != "router/news" || s.Durable != 2 || !s.Outlives() || fmt.Sprint(s.Capabilities) != "[topic shared]" || !bytes.Equal(s.Filter, filters) {
			t.Error(list[1].Text)
		}
	})
}

func TestAutoLink_TerminusMistakes(t *testing.T) {
	for attributes, want := range map[string]string{
		"direction: out\nfilters: {\"a\": 1}":                  "set direction: in",
		"direction: in\nfilters: {\"a\": {\"descriptor\": 1}}": "is malformed",
		"direction: in\nfilters: first":                        "a map",
		"direction: in\ndurability: yes":                       "unsettled-state",
		"direction: in\ncapabilities: tópico":                  "ASCII",
	} {
		_, problems := config.LoadText("r.conf", autoLinkSection(attributes), config.Options{})
		if got := fmt.Sprint(problems); !strings.Contains(got, want) || !strings.Contains(got, "r.conf:6:") {
			t.Errorf("%q: %s", attributes, got)
		}
	}
}
