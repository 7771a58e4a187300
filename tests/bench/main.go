package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// options are the flags.
type options struct {
	binary    string
	args      string
	repeats   int
	only      string
	scale     bool
	growth    bool
	other     string
	otherPID  int
	multicast string
	prefix    string
	timeout   time.Duration
	divide    int
	procs     int

	workloads                                      bool
	round                                          time.Duration
	baseline, qdrouterd, skrouterd, rabbitMQ, nats string // programs
}

func main() {
	if serveRole() {
		return
	}
	var o options
	flag.StringVar(&o.binary, "binary", "bin/sluice", "the router that is measured")
	flag.StringVar(&o.args, "args", "", "more arguments of its run, such as \"--pprof 127.0.0.1:6060\"")
	flag.IntVar(&o.repeats, "n", 3, "repeats of each row, of which the median is printed")
	flag.StringVar(&o.only, "rows", "", "only rows whose name matches this regular expression")
	flag.BoolVar(&o.scale, "scale", true, "measure connections, links, start, memory and growth, too")
	flag.BoolVar(&o.growth, "growth", false, "measure only how cost grows with routers, addresses and connections;\n-rows chooses among: edge routers, mesh, stat traffic, console, remote addresses, connections, TLS connections")
	flag.StringVar(&o.other, "other", "", "host:port of another router to compare with")
	flag.IntVar(&o.otherPID, "other-pid", 0, "its process, for CPU and memory")
	flag.StringVar(&o.multicast, "multicast", "multicast/bench", "an address that is multicast there")
	flag.StringVar(&o.prefix, "prefix", "", "what its other addresses begin with; for RabbitMQ 3, /queue/")
	flag.DurationVar(&o.timeout, "timeout", 30*time.Minute, "give up after this long")
	flag.IntVar(&o.divide, "divide", 1, "make everything smaller by this factor")
	flag.IntVar(&o.procs, "procs", 0, "GOMAXPROCS of sluice and NATS, except in rows that name their own; 0 for all cores")
	flag.BoolVar(&o.workloads, "workloads", true, "measure the realistic workloads, too")
	flag.DurationVar(&o.round, "round", 500*time.Millisecond, "duration of one repeat of a realistic workload")
	flag.StringVar(&o.baseline, "baseline", "", "second sluice `binary` to compare with, in all rows except those of -scale")
	flag.StringVar(&o.qdrouterd, "qdrouterd", "", "Qpid Dispatch `program` to start for the realistic workloads")
	flag.StringVar(&o.skrouterd, "skrouterd", "", "skupper-router `program` to start for the realistic workloads")
	flag.StringVar(&o.rabbitMQ, "rabbitmq", "", "rabbitmq-server `script` of RabbitMQ 4.2 to start for the realistic workloads;\nnot a wrapper that switches user")
	flag.StringVar(&o.nats, "nats", "", "nats-server `program` to start for the realistic workloads")
	flag.Parse()
	if flag.NArg() > 0 || o.repeats < 1 || o.divide < 1 || o.round <= 0 || o.procs < 0 {
		flag.Usage()
		os.Exit(2)
	}
	if o.procs > 0 {
		_ = os.Setenv("GOMAXPROCS", fmt.Sprint(o.procs)) // for the servers; this process has read it already
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Stdout, os.Stderr, o); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// run measures and prints.
func run(ctx context.Context, out, progress io.Writer, o options) error {
	if o.baseline != "" && o.other != "" {
		return errors.New("-baseline and -other are mutually exclusive")
	}
	only, err := regexp.Compile(o.only)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, o.timeout, errors.New("it takes too long"))
	defer cancel()
	dir, err := os.MkdirTemp(cmp.Or(os.Getenv("TMPDIR"), "/var/tmp"), "sluice-bench-") // /tmp may be in memory, where a flush costs nothing
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	b := &bench{
		binary: o.binary, args: strings.Fields(o.args), other: o.other, otherPID: o.otherPID, multicast: o.multicast, prefix: o.prefix,
		dir: dir, divide: o.divide, baseline: o.baseline,
		say: func(format string, args ...any) { fmt.Fprintf(progress, format+"\n", args...) },
	}
	var chosen []Row
	for _, r := range rows(o.divide) {
		if only.MatchString(r.Name) {
			chosen = append(chosen, r)
		}
	}
	version, err := exec.CommandContext(ctx, o.binary, "version").Output()
	if err != nil {
		return fmt.Errorf("%s version: %w", o.binary, err)
	}
	first, _, _ := strings.Cut(string(version), "\n")
	fmt.Fprintf(out, "%s; %s; %d × %s, GOMAXPROCS %s, load %s; medians of %d\n\n", first, time.Now().Format("2006-01-02 15:04"),
		runtime.NumCPU(), processor(), cmp.Or(os.Getenv("GOMAXPROCS"), "unset"), loadAverage(), o.repeats)
	if o.growth {
		return b.runGrowth(ctx, out, o, only)
	}
	if o.workloads {
		if err := b.runWorkloads(ctx, out, o, only); err != nil {
			return err
		}
	}
	lines, err := b.measure(ctx, chosen, o.repeats)
	if err != nil {
		return err
	}
	if b.other != "" || b.baseline != "" {
		compareTable(lines).Print(out)
		return nil
	}
	if len(lines) > 0 {
		messageTable(lines).Print(out)
		fmt.Fprintln(out)
		baseTable(lines).Print(out)
	}
	if !o.scale {
		return nil
	}
	facts, err := b.scale(ctx)
	if err != nil {
		return err
	}
	fmt.Fprintln(out)
	factTable(facts).Print(out)
	fmt.Fprintln(out)
	return b.runGrowth(ctx, out, o, regexp.MustCompile(""))
}

// processor is the name of the processor.
func processor() string {
	text, _ := os.ReadFile("/proc/cpuinfo")
	for line := range strings.Lines(string(text)) {
		if name, value, _ := strings.Cut(line, ":"); strings.TrimSpace(name) == "model name" {
			return strings.TrimSpace(value)
		}
	}
	return runtime.GOARCH
}

// loadAverage is the load of the machine in the minute before.
func loadAverage() string {
	text, _ := os.ReadFile("/proc/loadavg")
	load, _, _ := strings.Cut(string(text), " ")
	return load
}
