package config

import (
	"strings"
	"testing"
)

func TestDeclarationsAreChecked(t *testing.T) {
	for section, want := range map[string]string{
		`pattern: "$share/billing/events/#", singleActive: true, retrySeconds: 300`:       "",
		`pattern: "$share/billing/events/a", selector: "colour = 'red'", clientId: store`: "",
		`pattern: "$share/billing/news"`:                                                  "", // a topic of JMS clients needs no section
		`pattern: "$share/billing/news/#"`:                                                "is not a topic",
		`pattern: "$share/billing/jobs"`:                                                  "is not a topic",
		`prefix: "$share/billing/events"`:                                                 "a prefix cannot declare",
		`pattern: "$share/*/events/#"`:                                                    "only TOPIC may have wildcards",
		`pattern: "$share/billing"`:                                                       "$share/NAME/TOPIC",
		`pattern: "$share/billing/events/#", selector: "colour ="`:                        "selector:",
		`pattern: "$share/billing/events/#", distribution: closest`:                       "always balanced",
		`pattern: "$share/$upstream/events/#"`:                                            "only a tenant's edge router",
		`pattern: "$share/$upstream/events/#", clientId: store`:                           "has no tenant, clientId or selector",
		`prefix: news, distribution: topic, deadLetterAddress: jobs`:                      "declare a subscription",
		`prefix: other, clientId: store`:                                                  "applies only to a declared subscription",
	} {
		got := mistakesOf("a.yaml", "address:\n- {prefix: events, distribution: topic}\n- {prefix: jobs, workQueue: true}\n- {"+section+"}\n")
		if (got == "") != (want == "") || !strings.Contains(got, want) || (want != "" && !strings.Contains(got, "a.yaml:4:")) {
			t.Errorf("%s: %q, want %q in line 4", section, got, want)
		}
	}
}

func TestLikelyMistakesInDeclarationsCauseWarnings(t *testing.T) {
	for section, want := range map[string]string{
		`pattern: "$share/billing/events/*/paid", selector: "region = 'north'"`: "",
		`pattern: "$share/billing/events/c++"`:                                  "",
		`pattern: "$share/billing/topic/news"`:                                  "",
		`pattern: "$share/billing/events/+/paid"`:                               `+ is not a wildcard; write "$share/billing/events/*/paid"`,
		`pattern: "$share/billing/+.paid"`:                                      `+ is not a wildcard; write "$share/billing/*.paid"`,
		`pattern: "$share/billing/events.>"`:                                    `> is not a wildcard; write "$share/billing/events.#"`,
		`pattern: "$share/billing/events/order*"`:                               "* is a wildcard only as a whole word",
		`pattern: "$share/billing/events?consumer.retroactive=true"`:            "its options are part of the name",
		`pattern: "$share/billing/events/#", selector: 'region = "north"'`:      "; write region = 'north'",
		`pattern: "$share/billing/events/#", selector: "n BETWEEN 9 AND 1"`:     "the selector has a likely mistake",
	} {
		text := "listener: {host: localhost}\naddress:\n- {prefix: events, distribution: topic}\n- {" + section + "}\n"
		if mistakes := mistakesOf("a.yaml", text); mistakes != "" {
			t.Errorf("%s: %s", section, mistakes)
		}
		got := warningsOf("a.yaml", text)
		if (got == "") != (want == "") || !strings.Contains(got, want) || (want != "" && !strings.Contains(got, "a.yaml:4:")) {
			t.Errorf("%s: %q, want %q in line 4", section, got, want)
		}
	}
}
