package main

import (
	"fmt"
	"io"
)

// A report has a table per metric, a row per workload and a column per server.
type report struct {
	cpu, throughput, latency, idleCPU, memory Table
}

func newReport(servers []server) *report {
	table := func(metric string) Table {
		head := []string{metric}
		for _, s := range servers {
			head = append(head, s.name)
		}
		return Table{Head: head}
	}
	return &report{
		cpu: table("CPU µs/msg"), throughput: table("msg/s"), latency: table("p50 / p99 µs"),
		idleCPU: table("% of a core"), memory: table("peak RSS MiB"),
	}
}

func (r *report) add(w workload, results []result) {
	row := func(t *Table, format func([]Outcome) string) {
		cells := []string{w.name}
		for _, result := range results {
			switch {
			case result.err != nil:
				cells = append(cells, "failed")
			case len(result.rounds) == 0:
				cells = append(cells, none)
			default:
				cells = append(cells, format(result.rounds))
			}
		}
		t.Cells = append(t.Cells, cells)
	}
	row(&r.memory, func(rounds []Outcome) string { return number(worst(rounds, peak)) })
	if w.pattern == idle {
		row(&r.idleCPU, formatMedian(func(o *Outcome) float64 { return 100 * ratio(o.CPU.Seconds(), o.Elapsed.Seconds()) }))
		return
	}
	row(&r.cpu, formatMedian(cost))
	row(&r.throughput, formatMedian(rate))
	if w.measuresLatency() {
		row(&r.latency, latency)
	}
}

func formatMedian(metric func(*Outcome) float64) func([]Outcome) string {
	return func(rounds []Outcome) string { return number(median(rounds, metric)) }
}

func (r *report) print(out io.Writer) error {
	for _, t := range []Table{r.cpu, r.throughput, r.latency, r.idleCPU, r.memory} {
		if len(t.Cells) == 0 {
			continue
		}
		t.Print(out)
		if _, err := fmt.Fprintln(out); err != nil {
			return err
		}
	}
	return nil
}
