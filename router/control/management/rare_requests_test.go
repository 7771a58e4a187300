package management

import (
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/control/schema"
)

func TestRefusalsOfRareRequests(t *testing.T) {
	const createAddress = "operation=CREATE, type=...router.config.address"
	for _, c := range []struct {
		request string
		body    encoding.Map
		want    string
	}{
		{createAddress, m("pattern", ""), "Pattern must be a non-empty"},
		{createAddress, m("prefix", "./"), "Prefix invalid - no tokens"},
		{"operation=CREATE, type=...listener", m("port", "1", "identity", "7"), "Cannot set attribute 'identity'"},
		{"operation=CREATE, type=...listener", m("port", "1", "fallback", true), "fallback"},
		{"operation=CREATE, type=...router.config.linkRoute", m("prefix", "a"), "direction"},
	} {
		if status, text, _ := ask(t, NewDesk(newFake(t)), properties(c.request), c.body); status != 400 || !strings.Contains(text, c.want) {
			t.Errorf("%s %v: got %d %s", c.request, c.body, status, text)
		}
	}
}

func TestValuesThatNameFiles(t *testing.T) {
	for _, c := range []struct {
		entity, attribute, value string
		want                     bool
	}{
		{"log", "outputFile", "syslog", false},
		{"log", "outputFile", "stdout", false},
		{"log", "outputFile", "router.log", true},
		{"policy", "policyDir", "d", true},
		{"sslProfile", "certFile", "", false},
		{"sslProfile", "password", "env:P", true},
		{"sslProfile", "password", "pass:p", false},
		{"sslProfile", "ciphers", "file:c", false},
	} {
		if got := namesFile(schema.ByName(c.entity).Attribute(c.attribute), c.value); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestRetainedValueExpires(t *testing.T) {
	expires := time.Unix(100, 0)
	for now, want := range map[time.Time]any{expires.Add(-1): "value", expires: nil} {
		var r retained
		r.put(retainedKey{1}, "value", 1, expires)
		if got := r.take(retainedKey{1}, now); got != want || len(r.entries) != 0 {
			t.Errorf("at %v: got %v, and %d entries are left", now, got, len(r.entries))
		}
	}
}

func TestOnlyItsOwnAnswerCompletesALogLine(t *testing.T) {
	var out strings.Builder
	log := zerolog.New(&out)
	l := newOriginLookups(nil)
	l.waiting["id"] = originLookup{line: log.Log(), router: "B"}
	for user, p := range map[string]*messaging.Properties{"without": nil, "other": {CorrelationID: "other"}, "ann": {CorrelationID: "id"}} {
		answer, err := (&messaging.Message{Properties: p, Body: []any{user, "peer"}}).Append(nil)
		if err != nil {
			t.Fatal(err)
		}
		l.answered(answer)
	}
	if want := `{"user":"ann","peer":"peer","via":"B","message":"` + changeLine + "\"}\n"; out.String() != want || len(l.waiting) != 0 {
		t.Errorf("got %s, and %d lines still wait", &out, len(l.waiting))
	}
}
