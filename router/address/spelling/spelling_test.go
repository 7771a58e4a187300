package spelling

import (
	"strings"
	"testing"
)

func isTopic(name string) bool {
	return name == "t" || strings.HasPrefix(name, "t/") || strings.HasPrefix(name, "t.") || strings.HasPrefix(name, "VirtualTopic.")
}

func always(string) bool { return true }

// translations map a source to its spelling; empty if it has that already.
var translations = map[string]string{
	"t/+/temp": "t/*/temp", "+/+": "*/*", "t/+/#": "t/*/#", "t.c.>": "t.c.#", ">": "#", "t/**": "t/#", "t/room*/temp": "t/*/temp",
	"topic://t.d": "t.d", "TOPIC://t.e.*": "t.e.*", "topic://t.e.>": "t.e.#", "topic://plant/alarm": "plant/alarm", "queue://q": "q",
	"$share/g/t/+": "$share/g/t/*", "$share/g/topic://t.d": "$share/g/t.d", "$share/t": "$share/workers/t", "$share/t/a": "$share/workers/t/a",
	"$SHARE/g/t": "$share/g/t", "$shared/g/t": "$share/g/t", "#share/g/t/>": "$share/g/t/#", "$SharedSubscription/g/t": "$share/g/t",
	"$share:g:t/a": "$share/g/t/a", "$share.g.t.a": "$share/g/t.a", "$queue/t/a": "$share/queue/t/a",
	"t.a::g": "$share/g/t.a", "Consumer.g.VirtualTopic.a": "$share/g/VirtualTopic.a", "t/Subscriptions/g": "$share/g/t",
	"/topic/t.a": "t.a", "/exchange/amq.topic/t.*": "t.*", "jms.topic.t": "t", "t.a?consumer.prefetchSize=1": "t.a", "t.a, t.b": "t.a",
	"q?consumer-priority=10": "q", "queue://q?consumer.exclusive=true&a=b": "q", "t?consumer-priority=1": "t", "q?": "",

	"t/*/temp": "", "t/#": "", "$share/g/t/#": "", "$share/g/q": "", "t/c++": "", "t/a>b": "", "t/>/a": "", "q*": "", "topic/q": "", "q::g": "",
	"t/1,2": "", "amqp://host/t/a": "", "topic:///t": "", "topic://": "", "$management": "", "t/subscriptions/new": "", "": "",
}

func TestTranslate(t *testing.T) {
	for source, want := range translations {
		got := Translate(source, isTopic)
		if want == "" && (got.Why != "" || got.String() != source) || want != "" && (got.Why == "" || got.String() != want) {
			t.Errorf("%s: %+v, want %q", source, got, want)
		}
		if again := Translate(got.String(), isTopic); again.Why != "" {
			t.Errorf("the advice for %s needs advice: %+v", source, again)
		}
	}
}

func TestTranslateTarget(t *testing.T) {
	for target, want := range map[string]string{"topic://t/a": "t/a", "/topic/t.a": "t.a", "t/+": "t/+", "t::g": "t::g", "$queue/t": "$queue/t"} {
		if got := TranslateTarget(target, isTopic); got.String() != want || (got.Why == "") != (want == target) {
			t.Errorf("%s: %+v, want %q", target, got, want)
		}
	}
}

func FuzzTranslate(f *testing.F) {
	for source := range translations {
		f.Add(source)
	}
	f.Fuzz(func(t *testing.T, source string) {
		got := Translate(source, isTopic)
		switch changed := strings.TrimPrefix(got.String(), "/") != strings.TrimPrefix(source, "/"); {
		case got.Why == "" && changed, got.Why != "" && (got.Address == "" || got.String() == source):
			t.Errorf("%+v", got)
		case got.Why != "" && got.Share != unnamed && Translate(source, always).Why == "":
			t.Errorf("only some topics give %+v", got)
		}
	})
}
