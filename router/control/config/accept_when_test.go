package config

import "testing"

func TestAcceptWhen_LowWatermarks(t *testing.T) {
	for settings, want := range map[string][2]int64{
		"acceptWhen: done":   {8 << 20, 5000},
		"acceptWhen: queued": {15_099_494, 9000},
		"acceptWhen: queued, waitingHighBytes: 1000, waitingHighCount: 100": {900, 90},
		"acceptWhen: queued, waitingHighCount: 1":                           {15_099_494, 0},
		"acceptWhen: queued, waitingLowBytes: 8Mi, waitingLowCount: 5000":   {8 << 20, 5000},
	} {
		a := load(t, "r.yaml", "address: [{prefix: q, workQueue: true, "+settings+"}]").Addresses[0]
		if got := [2]int64{a.WaitingLowBytes, int64(a.WaitingLowCount)}; got != want {
			t.Errorf("%s: the low watermarks are %v, want %v", settings, got, want)
		}
	}
}
