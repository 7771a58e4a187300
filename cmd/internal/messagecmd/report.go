package messagecmd

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
	"sluice/cmd/internal/render"
	"sluice/cmd/internal/table"
)

// reporter shows what a command does: a bar on a terminal, and the result at the end, both on
// stderr. With -o json or yaml it prints objects on stdout instead, also once a second.
type reporter struct {
	verb            string // sent, received
	format          string // json or yaml; otherwise text
	quiet           bool
	person          bool   // stderr is a terminal
	escape          bool   // stdout is a terminal, which message bodies must not control
	headers, noBody bool   // what is printed of a message
	total           uint64 // messages that are to come; 0: unknown
	stdout          *lineWriter
	stderr          io.Writer
	start           time.Time

	messages atomic.Uint64 // done so far
	bytes    atomic.Uint64
}

// lineWriter is a writer that several goroutines may write lines to.
type lineWriter struct {
	mu sync.Mutex
	w  io.Writer
}

func (l *lineWriter) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.w.Write(p)
}

func newReporter(c *cli.Context, verb string) *reporter {
	return &reporter{
		verb: verb, format: command.Output(c), quiet: c.Bool("quiet"),
		stdout: &lineWriter{w: c.App.Writer}, stderr: c.App.ErrWriter, start: time.Now(),
		escape: command.OnTerminal(c.App.Writer),
		person: command.TakesEscapes(c.App.ErrWriter),
	}
}

// note prints a line on stderr.
func (r *reporter) note(format string, args ...any) {
	_, _ = fmt.Fprintln(r.stderr, render.Line(fmt.Sprintf(format, args...))) // there is nowhere else to report to
}

// objects tells whether a program reads what is printed.
func (r *reporter) objects() bool { return r.format == "json" || r.format == "yaml" }

func reportFlags() []cli.Flag {
	return append(command.ObjectFlags(), command.QuietFlag("suppress progress output"))
}

func (r *reporter) count(messages, bytes int) {
	r.messages.Add(uint64(messages))
	r.bytes.Add(uint64(bytes))
}

// object prints a line of JSON, or a document of YAML.
func (r *reporter) object(v any) error {
	var text []byte
	var err error
	if r.format == "yaml" {
		text, err = command.YAMLOf(v)
		text = append([]byte("---\n"), text...)
	} else {
		text, err = render.JSON(v)
		text = append(text, '\n')
	}
	if err != nil {
		return err
	}
	_, err = r.stdout.Write(text)
	return err
}

// After stallTime without any progress, progress says what may be the matter,
// and again every stallRepeat.
const (
	stallTime   = 3 * time.Second
	stallRepeat = 10 * time.Second
)

// follow shows progress until stop is called, or ctx is done. stall says what may be the
// matter when nothing moves, or nothing if all is well.
func (r *reporter) follow(ctx context.Context, stall func() string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var showing sync.WaitGroup
	showing.Go(func() { r.progress(ctx, stall) })
	return func() {
		cancel()
		showing.Wait()
	}
}

// progress reports once a second until ctx is done. The bar is only for a terminal.
func (r *reporter) progress(ctx context.Context, stall func() string) {
	if r.quiet {
		return
	}
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	last := uint64(0)
	lastTime := r.start
	moved := r.start
	var hinted time.Time
	bar := ""
	for {
		select {
		case <-ctx.Done():
			if bar != "" {
				io.WriteString(r.stderr, sameLine)
			}
			return
		case now := <-ticker.C:
			n := r.messages.Load()
			rate := float64(n-last) / now.Sub(lastTime).Seconds()
			if n != last {
				moved, hinted = now, time.Time{}
			}
			last, lastTime = n, now
			switch waits := now.Sub(moved) >= stallTime; {
			case r.objects():
				r.object(progressLine{"progress", n, rate, now.Sub(r.start).Seconds()})
				continue
			case waits && now.Sub(hinted) >= stallRepeat:
				hinted = now
				why := stall()
				if why != "" && bar != "" {
					io.WriteString(r.stderr, sameLine)
				}
				if n > 0 && why != "" {
					why = fmt.Sprintf("%s %s; %s", r.verb, command.Plural(n, "message"), why)
				}
				if why != "" {
					fmt.Fprintln(r.stderr, render.Text(why))
				}
			}
			if r.person && r.total != 1 {
				bar = r.bar(n, rate, now.Sub(r.start))
				if width, _, is := command.Screen(r.stderr); is {
					bar = table.Fit(bar, width-1)
				}
				io.WriteString(r.stderr, sameLine+bar)
			}
		}
	}
}

// sameLine begins the line of a terminal again, and empties it.
const sameLine = "\r\x1b[K"

// bar says how far a command is. Where the end is known, a bar shows it, and how long the rest
// takes at the rate so far.
func (r *reporter) bar(n uint64, rate float64, elapsed time.Duration) string {
	const cells = 24
	if r.total == 0 {
		return fmt.Sprintf("%s %s  %s/s", r.verb, table.Count(int64(n)), table.Count(int64(rate)))
	}
	part := min(float64(n)/float64(r.total), 1)
	full := int(part * cells)
	text := fmt.Sprintf("%s %s of %s  [%s%s] %d%%  %s/s", r.verb, table.Count(int64(n)), table.Count(int64(r.total)),
		strings.Repeat("#", full), strings.Repeat("-", cells-full), int(part*100), table.Count(int64(rate)))
	if n > 0 {
		rest := time.Duration(float64(elapsed) * (1 - part) / part)
		text += "  " + table.Age(rest+time.Second) + " left"
	}
	return text
}

type progressLine struct {
	Type     string  `json:"type"`
	Messages uint64  `json:"messages"`
	Rate     float64 `json:"messages_per_second"`
	Seconds  float64 `json:"seconds"`
}

// summary is the final report.
type summary struct {
	Type       string            `json:"type"`
	Messages   uint64            `json:"messages"`
	Bytes      uint64            `json:"bytes"`
	Seconds    float64           `json:"seconds"`
	Rate       float64           `json:"messages_per_second"`
	ByteRate   float64           `json:"bytes_per_second"`
	Latency    *latency          `json:"latency,omitempty"`
	Outcomes   map[string]uint64 `json:"outcomes,omitempty"`
	Lost       *uint64           `json:"lost,omitempty"`
	Duplicates *uint64           `json:"duplicates,omitempty"`
	OutOfOrder *uint64           `json:"out_of_order,omitempty"`
}

// latency is in microseconds.
type latency struct {
	P50  float64 `json:"p50_us"`
	P90  float64 `json:"p90_us"`
	P99  float64 `json:"p99_us"`
	P999 float64 `json:"p99.9_us"`
	Max  float64 `json:"max_us"`
}

func (r *reporter) summary(h *histogram) summary {
	s := summary{Type: "report", Messages: r.messages.Load(), Bytes: r.bytes.Load(), Seconds: time.Since(r.start).Seconds()}
	if s.Seconds > 0 {
		s.Rate = float64(s.Messages) / s.Seconds
		s.ByteRate = float64(s.Bytes) / s.Seconds
	}
	if h != nil && h.n > 0 {
		us := func(d time.Duration) float64 { return float64(d.Nanoseconds()) / 1000 }
		s.Latency = &latency{us(h.percentile(.5)), us(h.percentile(.9)), us(h.percentile(.99)), us(h.percentile(.999)), us(h.max)}
	}
	return s
}

// manyMessages is how many messages there must be for rates and percentiles to mean something.
const manyMessages = 100

// finish prints the final report. It is one line unless there were many messages, or some went wrong.
func (r *reporter) finish(s summary) {
	if r.objects() {
		r.object(s)
		return
	}
	took := time.Duration(s.Seconds * float64(time.Second))
	text := fmt.Sprintf("%s %s (%s)", r.verb, command.Plural(s.Messages, "message"), humanBytes(float64(s.Bytes)))
	switch l := s.Latency; {
	case s.Messages >= manyMessages:
		text += fmt.Sprintf(" in %.3f s: %.0f/s, %s/s", s.Seconds, s.Rate, humanBytes(s.ByteRate))
		if l != nil {
			text += fmt.Sprintf("\nlatency p50 %s  p90 %s  p99 %s  p99.9 %s  max %s",
				humanTime(l.P50), humanTime(l.P90), humanTime(l.P99), humanTime(l.P999), humanTime(l.Max))
		}
	case s.Messages == 1 && s.Outcomes[outcomeAccepted] == 1 && r.verb == "sent":
		text += ", accepted after " + shortTime(took)
	case s.Messages > 1:
		text += " in " + shortTime(took)
	}
	fmt.Fprintln(r.stderr, text)
	for _, name := range outcomeNames {
		if n := s.Outcomes[name]; n > 0 && (name != outcomeAccepted || n != s.Messages) {
			fmt.Fprintf(r.stderr, "%s: %d\n", name, n)
		}
	}
	printCount := func(name string, n *uint64) {
		if n != nil && *n > 0 {
			fmt.Fprintf(r.stderr, "%s: %d\n", name, *n)
		}
	}
	printCount("lost", s.Lost)
	printCount("duplicates", s.Duplicates)
	printCount("out of order", s.OutOfOrder)
}

// Names of outcomes in reports.
const (
	outcomeAccepted   = "accepted"
	outcomeRejected   = "rejected"
	outcomeReleased   = "released"
	outcomeModified   = "modified"
	outcomeHeld       = "held"
	outcomePresettled = "presettled"
	outcomeUnknown    = "unknown"
)

var outcomeNames = []string{outcomeAccepted, outcomeRejected, outcomeReleased, outcomeModified, outcomeHeld, outcomePresettled, outcomeUnknown}

func humanBytes(n float64) string {
	for _, unit := range []string{"B", "KiB", "MiB", "GiB"} {
		if n < 1024 {
			if unit == "B" {
				return fmt.Sprintf("%.0f %s", n, unit)
			}
			return fmt.Sprintf("%.1f %s", n, unit)
		}
		n /= 1024
	}
	return fmt.Sprintf("%.1f TiB", n)
}

// shortTime returns a time with two or three digits.
func shortTime(d time.Duration) string {
	unit := time.Microsecond
	for d >= 1000*unit {
		unit *= 10
	}
	return d.Round(unit).String()
}

func humanTime(us float64) string {
	return time.Duration(us * 1000).Round(100 * time.Nanosecond).String()
}
