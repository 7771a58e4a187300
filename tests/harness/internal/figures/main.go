package main

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
)

// A run is the content of one file.
type run struct {
	comment string
	values  map[figure]float64
}

type figure struct{ test, name, unit string }

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: figures BASELINE RUN")
		os.Exit(2)
	}
	var runs [2]run
	for i, path := range os.Args[1:] {
		text, err := os.ReadFile(path)
		if err == nil {
			runs[i], err = parse(string(text))
		}
		if err != nil {
			fmt.Fprintf(os.Stderr, "figures: %s: %v\n", path, err)
			os.Exit(1)
		}
	}
	fmt.Print(table(runs[0], runs[1]))
}

func parse(text string) (run, error) {
	r := run{values: map[figure]float64{}}
	for i, line := range strings.Split(text, "\n") {
		if comment, ok := strings.CutPrefix(line, "#"); ok || line == "" {
			r.comment += comment
			continue
		}
		f := strings.Split(line, "\t")
		if len(f) != 4 {
			return r, fmt.Errorf("line %d: want test, figure, value and unit, separated by tabs", i+1)
		}
		value, err := strconv.ParseFloat(f[2], 64)
		if err != nil {
			return r, fmt.Errorf("line %d: %w", i+1, err)
		}
		r.values[figure{f[0], f[1], f[3]}] = value
	}
	return r, nil
}

// table lists every figure of either run, grouped by test.
func table(baseline, now run) string {
	const row = "%12s %12s %7s  %s\n"
	lines := []string{fmt.Sprintf("\nthis run:%s\nbaseline:%s\n\n"+row, now.comment, baseline.comment, "this run", "baseline", "change", "figure")}
	all := maps.Clone(baseline.values)
	maps.Copy(all, now.values)
	test := ""
	for _, f := range slices.SortedFunc(maps.Keys(all), func(a, b figure) int {
		return slices.Compare([]string{a.test, a.name}, []string{b.test, b.name})
	}) {
		if f.test != test {
			test = f.test
			lines = append(lines, test+"\n")
		}
		change := "-"
		if value, ok := now.values[f]; ok && baseline.values[f] != 0 {
			change = fmt.Sprintf("%+.0f%%", 100*(value/baseline.values[f]-1))
		}
		lines = append(lines, fmt.Sprintf(row, now.cell(f), baseline.cell(f), change, f.name+" ("+f.unit+")"))
	}
	return strings.Join(lines, "")
}

func (r run) cell(f figure) string {
	if value, ok := r.values[f]; ok {
		return fmt.Sprintf("%.2f", value)
	}
	return "-"
}
