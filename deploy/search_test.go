package deploy

import (
	"slices"
	"strings"
	"testing"
)

func TestSearchPutsTheBestFirst(t *testing.T) {
	for target, queries := range map[string][]string{
		"access.md#address-permissions":                 {"permissions", "ACLs"},
		"delivery.md#order":                             {"order", "ordering", "FIFO"},
		"work-queues.md#retries-and-poison-messages":    {"poison", "What is a poison message?", "retry", "requeue"},
		"work-queues.md#dead-letters":                   {"DLQ", "dead-letter"},
		"work-queues.md#message-groups":                 {"message groups", "JMSXGroupID"},
		"work-queues.md#a-single-active-worker":         {"standby", "hot standby", "single active consumer"},
		"work-queues.md#emptying-a-queue-purge":         {"purge", "purge a queue", "empty a queue"},
		"delivery.md#time-to-live":                      {"ttl"},
		"flow-control.md#backpressure":                  {"backpressure"},
		"subscriptions.md#wildcards":                    {"wildcard"},
		"subscriptions.md#shared-subscriptions":         {"queue groups"},
		"subscriptions.md#broadcast-to-all-subscribers": {"broadcast", "fanout"},
		"sites.md#sites-behind-nat-or-a-firewall":       {"NAT", "behind NAT"},
		"sites.md#when-a-site-is-offline":               {"a site is offline", "offline site"},
		"clients.md#client-failover":                    {"client failover"},
		"troubleshooting.md#missing-or-lost-messages":   {"lost messages", "missing messages"},
	} {
		for _, query := range queries {
			if first, _, _ := strings.Cut(Search(query), "\n"); !strings.Contains(first, "("+target+")") {
				t.Errorf("%s: want %s, got %s", query, target, first)
			}
		}
	}
	for _, query := range []string{"", "*", "the", "plugh xyzzy"} {
		if got := Search(query); got != "" {
			t.Errorf("%q finds %s", query, got)
		}
	}
}

func TestSearchLeadsSomewhere(t *testing.T) {
	headings := map[string][]string{}
	for _, c := range Chapters() {
		headings[c.Name] = anchors(c.Text)
	}
	for _, s := range sections() {
		if name, anchor, ok := strings.Cut(s.target, ".md#"); ok && !slices.Contains(headings[name], anchor) {
			t.Errorf("there is no heading %s", s.target)
		}
	}
	for word, synonym := range synonyms {
		if len(newTerm(word)) != 2 || Search(synonym) == "" {
			t.Errorf("%s does not lead to %s", word, synonym)
		}
	}
}

func FuzzSearch(f *testing.F) {
	for _, seed := range []string{"order", "[order](https://example.com)", "\x1b\xff", strings.Repeat("message ", 99)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, query string) {
		got := Search(query)
		if n := strings.Count(got, "- **["); n > maxResults || strings.Count(got, "](") != n || strings.Count(got, "`")%2 != 0 {
			t.Errorf("want a short list with one link for each item, got\n%s", got)
		}
	})
}

func TestExcerptsKeepCodeSpansWhole(t *testing.T) {
	s := &section{lines: []string{"Run `a | b` now. Or `wait.", "longer` here.", "", "`Not sent. Try again.`"}}
	for word, want := range map[string]string{"run": "Run `a | b` now.", "longer": "Or `wait. longer` here.", "again": "`Not sent. Try again.`"} {
		if got := s.excerpt([]term{newTerm(word)}); got != want {
			t.Errorf("%s: got %s, want %s", word, got, want)
		}
	}
	for _, s := range sections() {
		for sentence := range strings.Lines(s.sentences()) {
			hasWords := strings.TrimSpace(normalize(sentence)) != ""
			if hasWords && (strings.Count(sentence, "`")%2 != 0 || strings.Contains(sentence, "``")) {
				t.Errorf("%s has a stray backtick in %s", s.target, sentence)
			}
		}
	}
}
