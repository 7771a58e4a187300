package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"sluice/cmd/internal/command/commandtest"
	"sluice/router/control/config"
	"sluice/router/spool/spooltest"
	"sluice/tests/harness/bubble"
)

// inShell runs f in fake time. The routers have a disk, the stored queue "kept", and a stored subscription to the topic "audited".
// The dead letters of the queues "fragile/kept" and "fragile/held" go to the stored queue "dead".
func inShell(t *testing.T, f func(*shellSession)) {
	t.Helper()
	commandtest.StartSignalHandling()
	synctest.Test(t, func(t *testing.T) {
		s := newShellSession(t, func(o *bubble.Options) {
			o.Disk = spooltest.New()
			o.Addresses = append(o.Addresses, config.Address{Prefix: "kept", WorkQueue: true, AcceptWhen: "stored"},
				config.Address{Prefix: "fragile/kept", WorkQueue: true, AcceptWhen: "stored", DeadLetterAddress: "dead"},
				config.Address{Prefix: "fragile/held", WorkQueue: true, DeadLetterAddress: "dead"},
				config.Address{Prefix: "dead", WorkQueue: true, AcceptWhen: "stored"},
				config.Address{Prefix: "audited", Distribution: "topic"}, config.Address{Pattern: "$share/audit/audited/#", AcceptWhen: "stored"})
		})
		defer s.do("interrupt")
		f(s)
	})
}

// wantOutput runs a step, and looks for each part in its output, whatever the line breaks.
func (s *shellSession) wantOutput(step string, parts ...string) string {
	s.t.Helper()
	out := strings.Join(strings.Fields(s.do(step)), " ")
	for _, part := range parts {
		if !strings.Contains(out, part) {
			s.t.Errorf("%s says %q, want %q", step, out, part)
		}
	}
	return out
}

// wantFigures compares the figures of all addresses and routers, added up, that are not zero.
func (s *shellSession) wantFigures(want string) {
	s.t.Helper()
	sums := make(map[string]float64)
	out := s.do("sluice stat traffic --all -o json")
	for line := range strings.Lines(out) {
		var row map[string]any
		noError(s.t, json.Unmarshal([]byte(line), &row))
		for name, v := range row {
			n, _ := v.(float64)
			sums[name] += n
		}
	}
	var got []string
	for name := range strings.FieldsSeq("fromClients received accepted rejected released modified presettled expired discarded dropped underWay lostCopies storedFailed") {
		if sums[name] > 0 {
			got = append(got, fmt.Sprint(name, "=", sums[name]))
		}
	}
	if text := strings.Join(got, " "); text != want {
		s.t.Errorf("got  %s\nwant %s\n%s", text, want, out)
	}
}

func TestTrafficCountsEachMessageOnce(t *testing.T) {
	const accepted = "fromClients=100 received=100 accepted=100"
	for name, c := range map[string]struct{ send, first, second, want string }{
		"two subscribers":  {"sensors/a", "sensors/a", "sensors/#", accepted},
		"multicast":        {"news", "news", "news", accepted},
		"anonymous":        {"--to sensors/a", "sensors/a", "sensors/#", accepted},
		"large":            {"sensors/a --size 100Ki", "sensors/a --no-body", "sensors/# --no-body", accepted},
		"shared":           {"sensors/a", "sensors/# --share a", "sensors/# --share b", accepted},
		"pre-settled":      {"sensors/a --presettled", "sensors/a", "sensors/#", "fromClients=100 received=100 presettled=100"},
		"selector":         {"sensors/a", "sensors/a --selector x=1", "sensors/#", accepted},
		"unwanted":         {"sensors/a", "sensors/a --selector x=1", "sensors/# --selector x=2", "fromClients=100 received=100 discarded=100"},
		"one rejects":      {"sensors/a", "sensors/a", "sensors/# --reject", "fromClients=100 received=100 rejected=100"},
		"one holds":        {"sensors/a --timeout 1h", "sensors/a", "sensors/# --hold", "fromClients=100 received=100 underWay=100"},
		"a copy is lost":   {"sensors/a", "sensors/# --share a", "sensors/# --reject", "fromClients=100 received=200 accepted=100 dropped=100 lostCopies=100"},
		"stored":           {"audited/a", "audited/# --share audit", "audited/#", accepted},
		"stored, one hung": {"audited/a", "audited/# --share audit", "audited/# --hold", accepted},
		"stored, selector": {"audited/a", "audited/# --share audit", "audited/# --selector x=1", accepted},
		"stored, rejected": {"audited/a", "audited/# --share audit --reject", "audited/#", accepted + " storedFailed=100"},
	} {
		for _, at := range []string{"aaa", "ebb", "eab", "bee"} { // the routers of the sender and of the two subscribers
			t.Run(name+"/"+at, func(t *testing.T) {
				inShell(t, func(s *shellSession) {
					s.do("mesh")
					s.do(fmt.Sprintf("sluice receive %s --url amqp://%c &", c.first, at[1]))
					s.do(fmt.Sprintf("sluice receive %s --url amqp://%c &", c.second, at[2]))
					s.do("sleep 2s")
					body := " x"
					if strings.Contains(c.send, "--size") {
						body = ""
					}
					s.do(fmt.Sprintf("sluice send %s%s --count 100 --url amqp://%c &", c.send, body, at[0]))
					s.do("sleep 5s")
					s.wantFigures(c.want)
				})
			})
		}
	}
}

func TestTrafficShowsLaterFailuresApart(t *testing.T) {
	inShell(t, func(s *shellSession) {
		s.do("sluice send kept x --count 3")
		s.do("sluice receive kept --reject --count 3")
		s.do("sleep 2s")
		s.wantOutput("sluice stat traffic kept", "3 accepted,", "failed after storing: 3,", "failed attempts: 3")

		s.do("sluice receive sensors/a --share a &")
		s.do("sluice receive sensors/a --reject &")
		s.do("sluice send sensors/a x --count 2")
		s.wantOutput("sluice stat traffic sensors/a", "2 accepted, lost copies: 2,")
	})
}

func TestIdleTrafficRowStaysWhole(t *testing.T) {
	inShell(t, func(s *shellSession) {
		s.do("sluice receive sensors/a --reject --count 2 &")
		s.do("sluice send sensors/a x --count 2")
		s.do("wait")
		s.do("sluice send kept x")
		s.do("sluice receive kept --reject --count 1")
		for range 2 {
			s.do("sleep 4m")
			s.wantOutput("sluice stat traffic sensors/a", "sensors/a 0 0 2 2 0 0 0 2 rejected")
			s.wantFigures("fromClients=3 received=3 accepted=1 rejected=2 storedFailed=1")
		}
		s.do("sleep 4m")
		s.wantOutput("sluice stat traffic kept", "kept 0 0 1 1 0 0 0 1 accepted,")
		s.wantFigures("fromClients=1 received=1 accepted=1 storedFailed=1")
		if out := s.do("sluice stat traffic"); strings.Contains(out, "sensors/a") {
			t.Errorf("a part of the row is left:\n%s", out)
		}
	})
}

func TestDeadLetterRowAddsUp(t *testing.T) {
	for _, queue := range []string{"fragile/kept", "fragile/held"} {
		t.Run(queue, func(t *testing.T) {
			inShell(t, func(s *shellSession) {
				s.do("sluice receive dead &")
				s.do("sluice receive " + queue + " --reject &")
				s.do("sluice send " + queue + " x --count 3")
				s.do("sleep 3s")
				s.wantOutput("sluice stat traffic dead", "dead 0 1 3 3 0 0 0 3 accepted")
				s.wantOutput("sluice stat traffic dead -o json", `"fromClients":0`)
			})
		})
	}
}

func TestQueuesNameStoppedRouters(t *testing.T) {
	inShell(t, func(s *shellSession) {
		s.do("mesh")
		s.do("sluice send kept x --count 5 --url amqp://e")
		s.do("stop E")
		s.do("sleep 5s")
		out := s.wantOutput("sluice stat queues", "router E has been stopped since", "stored jobs on its disk are not counted")
		if strings.Contains(out, "exit") {
			t.Errorf("the command has failed: %s", out)
		}
	})
}

func TestSpoolIsNoSender(t *testing.T) {
	inShell(t, func(s *shellSession) {
		s.do("sluice send kept x --count 5")
		s.do("sleep 2s")
		s.wantOutput("sluice stat addresses kept -o json", `"senderCount":0`)
		s.do("sluice send kept x --count 100 --rate 1 &")
		s.do("sleep 2s")
		s.wantOutput("sluice stat addresses kept -o json", `"senderCount":1`)
	})
}

func TestJobsThatWaitForTheDisk(t *testing.T) {
	for name, c := range map[string]struct {
		harm                    func(*spooltest.Disk)
		said, saidWithoutCredit string
	}{
		"full": {func(d *spooltest.Disk) { d.SetCapacity(1) }, "The spool has no room", `disk has no room for more jobs of "kept"`},
		"failing": {
			func(d *spooltest.Disk) { d.Before(func(string) error { return errors.New("input/output error") }) },
			"The disk of router A fails", "disk fails, so it cannot store",
		},
	} {
		t.Run(name, func(t *testing.T) {
			inShell(t, func(s *shellSession) {
				c.harm(s.options.Disk)
				s.do("sluice send kept x --count 5 --timeout 20s &")
				s.do("sleep 3s")
				s.wantOutput("sluice stat queues kept -o json", `"waiting":5`)
				s.wantOutput("sluice stat traffic kept -o json", `"waiting":5`)
				s.wantOutput("wait", c.said)
				if said := s.wantOutput("sluice send kept x --timeout 8s", c.saidWithoutCredit); strings.Contains(said, "or it fails") {
					t.Errorf("send says %q", said)
				}
				s.options.Disk.SetCapacity(0)
				s.options.Disk.Before(nil)
				s.do("sluice receive kept --timeout 10s")
			})
		})
	}
}
