package main

import (
	"context"
	"log"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"sluice/tests/harness/slow"
)

func TestDemo(t *testing.T) {
	slow.Test(t)
	const (
		// Without backpressure, three steps of a stall would leave about 1,500 reports waiting.
		ordersPerStep = 500
		maxWaiting    = 250 // linkCapacity
		// Two producers have that many messages each, in up to two routers, whose buffers may be half empty.
		maxMiB = 8
	)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var out strings.Builder
	d := newDemo(log.New(&out, "", 0), ordersPerStep)
	err := d.run(ctx)
	t.Log("\n", out.String())
	if err != nil {
		t.Fatal(err)
	}

	row := regexp.MustCompile(`stays flat .* (\d+) +(\d+)\.\d MiB`).FindStringSubmatch(out.String())
	if row == nil {
		t.Fatal("there is no row for the end of the stall")
	}
	if waiting, _ := strconv.Atoi(row[1]); waiting <= workerCredit || waiting > maxWaiting {
		t.Errorf("%d reports wait, want more than %d and at most %d", waiting, workerCredit, maxWaiting)
	}
	if mib, _ := strconv.Atoi(row[2]); mib >= maxMiB {
		t.Errorf("the buffers take %d MiB, want less than %d", mib, maxMiB)
	}
	if got := d.orders.received.Load(); got < 6*ordersPerStep || got != d.orders.sent.Load() {
		t.Errorf("%d of %d orders arrived, want all, and %d in each step", got, d.orders.sent.Load(), ordersPerStep)
	}
	if got := d.reports.received.Load(); got != d.reports.sent.Load() || d.reports.duplicates.Load() != 0 {
		t.Errorf("%d of %d reports arrived, with %d duplicates", got, d.reports.sent.Load(), d.reports.duplicates.Load())
	}
	if len(d.mesh) != 0 {
		t.Errorf("%d routers still run", len(d.mesh))
	}

	readme, err := os.ReadFile("../../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	figures := regexp.MustCompile(` *\d+`)
	if !strings.Contains(figures.ReplaceAllString(string(readme), "N"), figures.ReplaceAllString(out.String(), "N")) {
		t.Error("the output in README.md differs in more than its figures")
	}
}
