package deploy

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"sluice/tests/harness"
	"sluice/tests/harness/slow"
)

// An alarm is a story about an alert: metrics, a value a minute, and the minutes at which the alert is on. No other alert
// is on at any of them.
type alarm struct {
	alert  string
	series map[string]string // values, in the notation of promtool
	on     []int
	off    []int
}

// alarms has at least one story for each rule, and more for those that have cried wolf.
var alarms = []alarm{
	{"SluiceRouterDown", map[string]string{`up{job="sluice",instance="rome:8672"}`: "0x20 1x5"}, []int{1, 2, 20}, []int{0, 21}}, // new, and dead from the start
	{"SluiceRouterDown", map[string]string{`up{job="messaging/sluice",instance="rome:8672"}`: "1x5 0x1500"}, []int{7, 1500}, []int{5}},
	{"SluiceRouterLost", map[string]string{
		`sluice_problem{instance="paris:8672",kind="lost-router",name="rome",peer=""}`: "_x4 1x1500 stale",
		`sluice_problem{instance="oslo:8672",kind="lost-router",name="rome",peer=""}`:  "_x4 1x1500 stale",
	}, []int{6, 100, 1504}, []int{4, 1506}},
	{"SluiceSiteUnreachable", map[string]string{
		`sluice_problem{instance="paris:8672",kind="unreachable-site",name="rome",peer=""}`: "1x10 stale",
		`sluice_problem{instance="oslo:8672",kind="unreachable-site",name="rome",peer=""}`:  "1x10 stale",
	}, []int{1, 10}, []int{0, 11}},
	{"SluiceRouterLost", map[string]string{ // paris has restarted since
		`sluice_problem{instance="paris:8672",kind="unreachable-site",name="rome",peer=""}`: "1x10",
		`sluice_problem{instance="oslo:8672",kind="lost-router",name="rome",peer=""}`:       "1x10",
	}, []int{5}, nil},
	{"SluiceConnectionFlapping", map[string]string{
		`sluice_problem{instance="a",kind="flapping-connection",name="a - b",peer=""}`: "_ 1x10 stale",
		`sluice_problem{instance="b",kind="flapping-connection",name="a - b",peer=""}`: "_ 1x10 stale",
	}, []int{1, 11}, []int{0, 13}},
	{"SluiceMeshConfigOutdated", map[string]string{`sluice_problem{instance="a",kind="outdated-configuration",name="a",peer=""}`: "1x60 stale"}, []int{1, 60}, []int{0, 61}},
	{"SluiceReloadFailed", map[string]string{`sluice_problem{instance="a",kind="failed-reload",name="a",peer=""}`: "1x60 stale"}, []int{1, 60}, []int{0, 61}},
	{"SluiceSubscriberSlow", map[string]string{ // the backlog at the publisher's router is no alert of its own
		`sluice_problem{instance="b",kind="slow-subscriber",name="news/#",peer="archiver"}`: "1x10 stale",
		`sluice_problem{instance="a",kind="full-address",name="news/#",peer=""}`:            "1x10 stale",
	}, []int{1, 10}, []int{0, 11}},
	{"SluiceSubscriptionLost", map[string]string{`sluice_subscription_lost_total{instance="a"}`: "0x3 9x30"}, []int{4, 12}, []int{3, 20}},
	{"SluiceTopicUnmatched", map[string]string{`sluice_problem{instance="a",kind="unmatched-topic",name="nwes/a",peer=""}`: "1x10 stale"}, []int{1, 10}, []int{0, 11}},
	{"SluiceMeshNotJoined", map[string]string{
		`sluice_mesh_joined{job="sluice",instance="a"}`:                 "0x10 1x5",
		`sluice_mesh_neighbor_up{job="sluice",instance="a",router="b"}`: "1x20",
	}, []int{2, 10}, []int{1, 11}},
	{"SluiceNeighborSilent", map[string]string{`sluice_mesh_neighbor_hello_age_seconds{instance="a",router="b"}`: "1x3 60+60x5 0x5"}, []int{5, 9}, []int{3, 10}},
	{"SluiceRoutingMessagesLost", map[string]string{`sluice_mesh_neighbor_routing_messages_lost_total{instance="a",router="b"}`: "0x3 5x30"}, []int{4, 10}, []int{3, 20}},
	{"SluiceNoUplink", map[string]string{`sluice_edge_uplink_active{instance="e",interior=""}`: "1 0x10 1x3"}, []int{2, 11}, []int{1, 12}},
	{"SluiceConnectorFailing", map[string]string{`sluice_problem{instance="a",kind="failing-connector",name="rabbit",peer=""}`: "1x10 stale"}, []int{2, 10}, []int{1, 11}},
	{"SluiceAutoLinkDown", map[string]string{
		`sluice_auto_links{instance="a",status="active"}`: "3x20",
		`sluice_auto_links{instance="a",status="failed"}`: "1x10 0x10",
	}, []int{5, 10}, []int{4, 11}},
	{"SluiceGroupStuck", map[string]string{`sluice_problem{instance="a",kind="stuck-group",name="orders",peer="billing-worker-3"}`: "_ 1x60 stale"}, []int{2, 61}, []int{1, 62}},
	{"SluiceReceiverStuck", map[string]string{`sluice_problem{instance="a",kind="stuck-receiver",name="orders",peer="billing-worker-3"}`: "_ 1x60 stale"}, []int{2, 61}, []int{1, 62}},
	{"SluiceMessageNeverSettled", map[string]string{`sluice_oldest_unsettled_seconds{instance="a"}`: "0+60x12 0x5"}, []int{7, 12}, []int{6, 13}},
	{"SluiceMessageNeverSettled", map[string]string{ // the receiver works through its prefetch, and then hangs
		`sluice_oldest_unsettled_seconds{instance="a"}`: "0+60x15",
		`sluice_deliveries_stuck{instance="a"}`:         "0 1x14",
		`sluice_links_stuck{instance="a"}`:              "0x10 1x4",
	}, []int{12, 15}, []int{7, 10}},
	{"SluiceMessageNeverSettled", map[string]string{ // stuckDeliverySeconds is 0
		`sluice_oldest_unsettled_seconds{instance="a"}`: "0+60x15",
		`sluice_deliveries_stuck{instance="a"}`:         "0x15",
		`sluice_links_stuck{instance="a"}`:              "0x15",
	}, []int{7, 15}, []int{6}},
	{"SluiceMessagesLost", map[string]string{`sluice_deliveries_dropped_total{instance="a",cause="no-destination"}`: "0x3 90x30"}, []int{4, 12}, []int{3, 20}},
	{"", map[string]string{`sluice_deliveries_dropped_total{instance="a",cause="astray"}`: "0x3 9x9"}, nil, []int{4, 8}}, // a router was started again
	{"", map[string]string{ // released messages went back to their sender; nothing is lost
		`sluice_deliveries_sent_back_total{instance="a"}`:                      "0+90x20",
		`sluice_deliveries_outcomes_total{instance="a",outcome="released"}`:    "0+90x20",
		`sluice_deliveries_dropped_total{instance="a",cause="no-destination"}`: "0x20",
	}, nil, []int{5, 15}},
	{"", map[string]string{ // receivers that ask for one message at a time have no credit whenever somebody looks
		`sluice_address_waiting{instance="a",address="rpc"}`:   "5x20",
		`sluice_address_credit{instance="a",address="rpc"}`:    "0x20",
		`sluice_address_next_hops{instance="a",address="rpc"}`: "0x20",
		`qdr_links_blocked_total{instance="a"}`:                "0x20",
	}, nil, []int{10, 20}},
	{"SluiceAddressFull", map[string]string{`sluice_problem{instance="a",kind="full-address",name="orders",peer=""}`: "1x60 stale"}, []int{1, 60}, []int{0, 61}},
	{"SluiceNoReceiver", map[string]string{`sluice_problem{instance="a",kind="no-receivers",name="mails",peer=""}`: "1x10 stale"}, []int{2, 10}, []int{1, 11}},
	{"SluiceSubscriptionAbsent", map[string]string{
		`sluice_subscription_absent_seconds{instance="a",name="billing"}`:  "10+60x4 stale",
		`sluice_subscription_ends_in_seconds{instance="a",name="billing"}`: "290-60x4 stale",
	}, []int{1, 4}, []int{0, 5}},
	{"SluiceDeclaredSubscriptionAbsent", map[string]string{`sluice_subscription_absent_seconds{instance="a",name="billing"}`: "10+60x9 stale"}, []int{1, 9}, []int{0, 10}},
	{"SluiceMemoryNearLimit", map[string]string{
		`sluice_memory_bytes{instance="a",part="buffers"}`: "500x10 100x5",
		`sluice_memory_bytes{instance="a",part="stacks"}`:  "450x15",
		`sluice_memory_limit_bytes{instance="a"}`:          "1000x15",
	}, []int{5, 10}, []int{4, 11}},
	{"", map[string]string{`sluice_memory_bytes{instance="a",part="buffers"}`: "500x10", `sluice_memory_limit_bytes{instance="a"}`: "0x10"}, nil, []int{9}}, // no limit
	{"SluiceMemoryShort", map[string]string{`sluice_connections_short_of_memory{instance="a"}`: "1x10 0x5"}, []int{2, 10}, []int{1, 11}},
	// Tests begin in 1970. A month has 43,200 minutes.
	{"SluiceCertificateEndsSoon", map[string]string{
		`sluice_certificate_end_seconds{instance="a",profile="tls"}`:         "86400x20", // short-lived, and no problem
		`sluice_expiring_end_seconds{instance="a",profile="tls",part="crl"}`: "_x5 9000x5 stale",
		`sluice_info{instance="a",version="0.6.0+20270101.abc"}`:             "1x20",
		`sluice_certificate_end_seconds{instance="b",profile="tls"}`:         "86400x20",
		`sluice_info{instance="b",version="0.10.0"}`:                         "1x20",
	}, []int{6, 10}, []int{4, 12}},
	{"SluiceCertificateEndsSoon", map[string]string{
		`sluice_certificate_end_seconds{instance="a",profile="tls"}`: "86400x10 9999999x10",
		`sluice_info{instance="a",version="0.5.0"}`:                  "1x20",
	}, []int{1, 10}, []int{11}},
	{"SluiceCertificateEndsSoon", map[string]string{
		`sluice_certificate_end_seconds{instance="a",profile="tls"}`: "86400x10",
		`sluice_info{instance="a",version="85a47b2"}`:                "1x10",
	}, []int{1}, nil},
	{"SluiceCertificateEnded", map[string]string{
		`sluice_certificate_end_seconds{instance="a",profile="tls"}`:        "9999999x20",
		`sluice_expiring_end_seconds{instance="a",profile="tls",part="ca"}`: "1x10 stale",
	}, []int{1, 10}, []int{11}},
	{"SluiceCertificateEnded", map[string]string{`sluice_certificate_end_seconds{instance="a",profile="tls"}`: "1x10 9999999x10"}, []int{1, 10}, []int{11}},
	{"SluiceLoginsRefused", map[string]string{`sluice_problem{instance="a",kind="refused-login",name="",peer="10.0.0.3"}`: "1x20 stale"}, []int{15, 20}, []int{10, 21}}, // one slip is none
	{"SluiceRefusalsPersist", map[string]string{`sluice_problem{instance="a",kind="persistent-refusal",name="TLS",peer=""}`: "1x20 stale"}, []int{5, 20}, []int{4, 21}},
	{"SluiceMessagesFailing", map[string]string{`sluice_problem{instance="a",kind="failing-messages",name="orders",peer=""}`: "1x20 stale"}, []int{2, 20}, []int{1, 21}},
	{"SluiceSpool", map[string]string{`sluice_problem{instance="a",kind="spool",name="a",peer=""}`: "1x10 stale"}, []int{1, 10}, []int{11}},
	{"SluiceDeadLetters", map[string]string{`sluice_problem{instance="a",kind="dead-letters",name="orders",peer=""}`: "1x10 stale"}, []int{1, 10}, []int{11}},
	{"SluiceJobsGivenUp", map[string]string{`sluice_problem{instance="a",kind="given-up-jobs",name="orders",peer=""}`: "1x10 stale"}, []int{1, 10}, []int{11}},
	{"SluiceStoredJobsOld", map[string]string{`sluice_stored_oldest_seconds{instance="a",address="q"}`: "0+60x80 0x5"}, []int{66, 80}, []int{65, 81}},
	{"SluiceSiteVanished", map[string]string{
		`sluice_site_expected{job="sluice",instance="a",site="w1"}`: "1x5 stale",
		`sluice_info{job="sluice",instance="a"}`:                    "1x1500",
	}, []int{11, 1440}, []int{10, 1450}},
	{"SluiceSiteVanished", map[string]string{ // its interior router's pod has been replaced
		`sluice_site_expected{job="sluice",instance="10.0.0.1",site="w1"}`: "1x5 stale",
		`sluice_info{job="sluice",instance="10.0.0.1",id="a-0"}`:           "1x5 stale",
		`sluice_info{job="sluice",instance="10.0.0.2",id="a-0"}`:           "_x8 1x30",
	}, []int{13, 30}, []int{12}},
	{"", map[string]string{ // its interior router is gone, and only another one is left
		`sluice_site_expected{job="sluice",instance="10.0.0.1",site="w1"}`: "1x5 stale",
		`sluice_info{job="sluice",instance="10.0.0.1",id="a-0"}`:           "1x5 stale",
		`sluice_info{job="sluice",instance="10.0.0.2",id="a-1"}`:           "1x30",
	}, nil, []int{13, 30}},
	{"SluiceSiteVanished", map[string]string{ // and is back
		`sluice_site_expected{job="sluice",instance="a",site="w1"}`: "1x5 stale _x19 1x5",
		`sluice_info{job="sluice",instance="a"}`:                    "1x30",
	}, []int{11, 25}, []int{26}},
	{"", map[string]string{ // one site has moved to another interior router, and the other is transient
		`sluice_site_expected{job="sluice",instance="a",site="w1"}`:    "1x5 stale",
		`sluice_site_expected{job="sluice",instance="b",site="w1"}`:    "_x6 1x30",
		`sluice_site_expected{job="sluice",instance="a",site="pod-7"}`: "0x5 stale",
		`sluice_info{job="sluice",instance="a"}`:                       "1x30",
	}, nil, []int{6, 20}},
	{"SluiceRouterLost", map[string]string{ // a lost site has one alert
		`sluice_site_expected{job="sluice",instance="a",site="w1"}`:              "1x5 stale",
		`sluice_problem{job="sluice",instance="a",kind="lost-router",name="w1"}`: "_x6 1x30",
		`sluice_info{job="sluice",instance="a"}`:                                 "1x30",
	}, []int{20}, nil},
	{"SluiceRouterDown", map[string]string{ // and not one alert for each of its sites
		`sluice_site_expected{job="sluice",instance="a",site="w1"}`: "1x5 stale",
		`sluice_info{job="sluice",instance="a"}`:                    "1x5 stale",
		`up{job="sluice",instance="a"}`:                             "1x5 0x30",
	}, []int{20}, nil},
	{"SluiceSiteBacklogOld", map[string]string{`sluice_site_oldest_seconds{instance="a",site="w1"}`: "0+60x80 0x5"}, []int{66, 80}, []int{65, 81}},
	{"SluiceSiteSpoolFilling", map[string]string{
		`sluice_site_spool_bytes{instance="a",site="w1"}`:          "59x4 60x9 10x5",
		`sluice_site_spool_capacity_bytes{instance="a",site="w1"}`: "100x20",
	}, []int{10, 14}, []int{9, 15}},
	{"SluiceSiteSpoolBlocked", map[string]string{ // which explains the other two
		`sluice_site_spool_blocked_queues{instance="a",site="w1",cause="full"}`:    "1x10 0x5",
		`sluice_site_spool_blocked_queues{instance="a",site="w1",cause="failing"}`: "0x15",
		`sluice_site_spool_bytes{instance="a",site="w1"}`:                          "70x10 0x5",
		`sluice_site_spool_capacity_bytes{instance="a",site="w1"}`:                 "100x15",
		`sluice_site_problems{instance="a",site="w1",level="critical"}`:            "1x10 0x5",
	}, []int{1, 10}, []int{0, 11}},
	{"SluiceSiteMessagesLost", map[string]string{`sluice_site_recent_loss{instance="a",site="w1"}`: "0x3 stale _x60 1x9 0x5"}, []int{65, 74}, []int{3, 64, 75}},
	{"SluiceSiteProblem", map[string]string{
		`sluice_site_problems{instance="a",site="w1",level="critical"}`: "2x10 0x10",
		`sluice_site_problems{instance="a",site="w1",level="warning"}`:  "1x20",
	}, []int{5, 10}, []int{4, 11, 20}},
	{"SluiceLinksRefused", map[string]string{`sluice_attaches_refused_total{instance="a"}`: "0+600x20 12000x20"}, []int{12, 20}, []int{5, 30}},
	{"SluiceLogLinesLost", map[string]string{`sluice_log_lines_dropped_total{instance="a"}`: "0x3 7x20"}, []int{4}, []int{3, 20}},
	{"SluiceScrapesSlow", map[string]string{`sluice_measurement_seconds{instance="a"}`: "3x15 0x5"}, []int{10, 15}, []int{9, 16}},
}

// Every alert comes with its cause, and ends with it.
func TestAlertsTellTheirStories(t *testing.T) {
	slow.Test(t)
	tool := harness.Tool(t, "promtool")
	rules, err := filepath.Abs("alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	told := map[string]bool{}
	var tests []any
	for _, a := range alarms {
		told[a.alert] = true
		var series, checks []any
		for name, values := range a.series {
			series = append(series, map[string]any{"series": name, "values": values})
		}
		check := func(minutes []int, want ...any) {
			for _, m := range minutes {
				checks = append(checks, map[string]any{
					"expr": `count by (alertname) (ALERTS{alertstate="firing"})`, "eval_time": fmt.Sprint(m, "m"), "exp_samples": want,
				})
			}
		}
		n := 1
		check(a.on, map[string]any{"labels": fmt.Sprintf("{alertname=%q}", a.alert), "value": n})
		check(a.off)
		tests = append(tests, map[string]any{"name": a.alert, "interval": "1m", "input_series": series, "promql_expr_test": checks})
	}
	for _, name := range alertNames(t) {
		if !told[name] {
			t.Errorf("%s has no test", name)
		}
	}
	file, err := yaml.Marshal(map[string]any{"rule_files": []string{rules}, "evaluation_interval": "1m", "tests": tests})
	if err != nil {
		t.Fatal(err)
	}
	runPromtool(t, tool, string(file))
}

// An alert says in words what is wrong, and leads to a page of a router that runs.
func TestAlertLeadsToItsPage(t *testing.T) {
	tool := harness.Tool(t, "promtool")
	rules, err := filepath.Abs("alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	runPromtool(t, tool, strings.ReplaceAll(`
rule_files: [RULES]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="sluice",instance="rome:8672"}', values: 0x10}
      - {series: 'sluice_info{job="sluice",instance="paris:8672",id="paris"}', values: 1x10}
    alert_rule_test:
      - alertname: SluiceRouterDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, job: sluice, instance: rome:8672}
            exp_annotations:
              summary: router rome:8672 does not answer
              description: Prometheus cannot read its metrics. The process has ended, hangs, or cannot be reached.
              runbook_url: http://paris:8672/alerts/SluiceRouterDown
`, "RULES", rules))
}

// Routes and silences match this alert by instance.
func TestNoReceiverAlertKeepsInstance(t *testing.T) {
	rules, err := filepath.Abs("alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	runPromtool(t, harness.Tool(t, "promtool"), strings.ReplaceAll(`
rule_files: [RULES]
tests:
  - interval: 1m
    input_series:
      - {series: 'sluice_problem{job="sluice",instance="rome",kind="no-receivers",name="mails"}', values: 1x10}
    promql_expr_test:
      - expr: count by (job, instance, name) (ALERTS{alertname="SluiceNoReceiver"})
        eval_time: 5m
        exp_samples: [{labels: '{job="sluice",instance="rome",name="mails"}', value: 1}]
`, "RULES", rules))
}

func runPromtool(t *testing.T, tool, file string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "tests.yaml")
	if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(tool, "test", "rules", path).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
