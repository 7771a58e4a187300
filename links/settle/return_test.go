package settle

import (
	"strings"
	"testing"

	"sluice/amqp"
	"sluice/amqp/messaging"
)

func TestReasonOf(t *testing.T) {
	for name, c := range map[string]struct {
		outcome       state
		want, expired Reason // before and after the ttl has run out
	}{
		"rejected":      {rejected, ReasonRejected, ReasonRejected},
		"undeliverable": {undeliverable, ReasonUndeliverable, ReasonExpired},
		"failed":        {Failed, "", ""},
		"released":      {released, "", ""},
	} {
		if got, expired := ReasonOf(c.outcome, false), ReasonOf(c.outcome, true); got != c.want || expired != c.expired {
			t.Errorf("%s: got %q and %q", name, got, expired)
		}
	}
}

// The sender of a job that is given up reads these conditions and words.
func TestEnding_Rejection(t *testing.T) {
	for e, want := range map[Ending]string{
		{Reason: ReasonRejected}:                "sluice:job-failed: the message was rejected",
		{Reason: ReasonExpired, TimedOut: true}: "sluice:job-expired: the message expired before",
		{Reason: ReasonUndeliverable}:           "sluice:job-failed: the message was undeliverable",
		{Reason: ReasonCrashed}:                 "sluice:job-failed: the message used up its attempts (workers were lost",
		{Reason: ReasonShutdown}:                "sluice:job-failed: the message was not processed before its router stopped",
		{Reason: ReasonFailed, TimedOut: true}:  "sluice:job-failed: the message used up its attempts, and timed out",
		{Reason: ReasonFailed, Streamed: true}:  "sluice:job-failed: the message used up its attempts (workers released it",
		{Streamed: true, TimedOut: true}:        "sluice:job-failed: the message failed, and was too large",
		{}:                                      "sluice:job-failed: the message was not processed, and the router could not try again",
	} {
		if got := ErrorText(e.Rejection()); !strings.HasPrefix(got, want) {
			t.Errorf("%#v: got %q, want %q", e, got, want)
		}
	}
}

func TestErrorText(t *testing.T) {
	long := messaging.Rejected(amqp.Errorf("xy", "a%s", strings.Repeat("é", MaxText)))
	mislabelled := messaging.Rejected(amqp.Errorf("xy", "z"))
	mislabelled.Kind = messaging.StateOther
	for name, c := range map[string]struct {
		outcome state
		want    string
	}{
		"without an error":            {rejected, ""},
		"another outcome":             {mislabelled, ""},
		"cut within a UTF-8 sequence": {long, "xy: a" + strings.Repeat("é", (MaxText-6)/2)},
	} {
		if got := ErrorText(c.outcome); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
