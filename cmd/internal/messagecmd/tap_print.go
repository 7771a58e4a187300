package messagecmd

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	goamqp "github.com/Azure/go-amqp"

	"sluice/cmd/internal/client"
	"sluice/cmd/internal/command"
	"sluice/cmd/internal/render"
)

// A tapRecord is one message on a tap's link.
type tapRecord struct {
	Message *struct {
		tapFacts
		Excerpt []byte `json:"excerpt"`
		Size    int64  `json:"size"`
	} `json:"message"`
	Skipped uint64      `json:"skipped"`
	Routers []tapStatus `json:"routers"`
}

// tapFacts is the routers' information about a tapped message, apart from its content.
type tapFacts struct {
	Address   string     `json:"address"`
	Time      time.Time  `json:"time"`
	Sender    tapParty   `json:"sender"`
	Exchange  bool       `json:"exchange,omitempty"`
	Receivers []tapParty `json:"receivers"`
	Copies    int        `json:"copies"`
	Outcome   string     `json:"outcome"`
	CountedAs string     `json:"counted_as,omitempty"` // how the address's statistics count it, once it has ended
	Error     string     `json:"error,omitempty"`
	LatencyUS *int64     `json:"latency_us,omitempty"`
	Truncated bool       `json:"truncated,omitempty"`
	Undecoded bool       `json:"undecoded,omitempty"`
}

type tapParty struct {
	Router    string `json:"router"`
	Container string `json:"container,omitempty"`
	Link      string `json:"link,omitempty"`
	User      string `json:"user,omitempty"`
}

func (p tapParty) String() string {
	switch {
	case p.Link == "" && p.Container == "":
		return "a client behind " + p.Router
	case p.User != "":
		return fmt.Sprintf("%s (user %s) at %s", p.Container, p.User, p.Router)
	}
	return p.Container + " at " + p.Router
}

type tapStatus struct {
	Type       string `json:"type"`
	Router     string `json:"router"`
	State      string `json:"state"`
	Reason     string `json:"reason,omitempty"`
	LinkRoutes bool   `json:"link_routes,omitempty"`
}

// A tapPrinter prints tapped messages on stdout. Notes about the tap itself go to stderr, except with JSON or YAML output,
// where they are objects on stdout.
type tapPrinter struct {
	*reporter
	source string
	bodies bool

	started  bool            // a router's status has arrived
	missing  map[string]bool // routers whose latest status is not "tapped"
	warned   bool            // the warning about link routes has been printed
	skipped  uint64
	reported uint64 // how many of the skipped messages have been reported
	noted    time.Time
}

func (p *tapPrinter) print(m *goamqp.Message) error {
	var r tapRecord
	text, _ := m.Value.(string)
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		return fmt.Errorf("the router has sent an invalid record: %w", err)
	}
	p.skipped += r.Skipped
	err := p.printStatuses(r.Routers)
	if p.skipped > p.reported && time.Since(p.noted) >= time.Second {
		err = cmp.Or(err, p.printSkipped())
	}
	if r.Message != nil {
		p.count(1, int(r.Message.Size))
		err = cmp.Or(err, p.printMessage(r.Message.tapFacts, r.Message.Size, client.DecodeExcerpt(r.Message.Excerpt)))
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errOutput, err)
	}
	return nil
}

func (p *tapPrinter) printStatuses(list []tapStatus) error {
	var tapped []string
	for _, s := range list {
		p.started = true
		s.Type = "router"
		p.missing[s.Router] = true
		if s.State == "tapped" {
			delete(p.missing, s.Router)
			tapped = append(tapped, s.Router)
		}
		switch {
		case p.objects():
			if err := p.object(s); err != nil {
				return err
			}
		case s.State != "tapped":
			p.note("router %s is not tapped, and routers behind it may be missing: %s", s.Router, s.Reason)
		case s.LinkRoutes && !p.warned:
			p.warned = true
			p.note("a link route may apply to %q, and link-routed messages are not shown; watch them at the broker", p.source)
		}
	}
	if len(tapped) > 0 && !p.objects() && !p.quiet {
		p.note("tapping %q at %s", p.source, strings.Join(tapped, ", "))
	}
	return nil
}

func (p *tapPrinter) printSkipped() error {
	n := p.skipped - p.reported
	p.reported, p.noted = p.skipped, time.Now()
	if p.objects() {
		return p.object(map[string]any{"type": "skipped", "messages": n})
	}
	if !p.quiet {
		p.note("skipped %s", command.Plural(n, "message"))
	}
	return nil
}

func (p *tapPrinter) printMessage(f tapFacts, size int64, m *goamqp.Message) error {
	if p.objects() {
		j := toJSON(m)
		if !p.bodies {
			j.Body = ""
			j.Encoding = ""
		}
		if f.Receivers == nil {
			f.Receivers = []tapParty{}
		}
		return p.object(struct {
			jsonMessage
			tapFacts
			MessageSize int64 `json:"message_size"`
		}{j, f, size})
	}
	heading := fmt.Sprintf("%s  %s  %s", f.Time.Local().Format("15:04:05.000"), f.Address, cmp.Or(f.CountedAs, f.Outcome))
	if f.LatencyUS != nil {
		heading += " after " + shortTime(time.Duration(*f.LatencyUS)*time.Microsecond)
	}
	lines := []string{heading + "  " + humanBytes(float64(size)), "  sender: " + f.Sender.String()}
	if f.Exchange {
		lines[1] += ", through an exchange"
	}
	for _, to := range f.Receivers {
		lines = append(lines, "  receiver: "+to.String())
	}
	if more := f.Copies - len(f.Receivers); more > 0 {
		lines = append(lines, fmt.Sprintf("  and %s", command.Plural(more, "more receiver")))
	}
	if f.Error != "" {
		lines = append(lines, "  error: "+f.Error)
	}
	var b strings.Builder
	for _, line := range lines {
		b.WriteString(render.Line(line) + "\n")
	}
	for line := range strings.Lines(headerLines(m)) {
		b.WriteString("  " + line)
	}
	if p.bodies { // prefix each line with a bar, so that a body cannot pose as another message
		body := render.Text(tappedBody(m))
		if f.Undecoded {
			body = "[AMQP encoding] " + body
		}
		if f.Truncated {
			body += " [truncated]"
		}
		b.WriteString("  | " + strings.ReplaceAll(body, "\n", "\n  | ") + "\n")
	}
	_, err := fmt.Fprintln(p.stdout, b.String())
	return err
}

// tappedBody is bodyText with lists and maps as literals.
func tappedBody(m *goamqp.Message) string {
	switch m.Value.(type) {
	case []any, map[any]any, map[string]any:
		return literal(m.Value)
	}
	if len(m.Sequence) > 0 {
		return literal(slices.Concat(m.Sequence...))
	}
	return bodyText(m)
}

// finish prints the totals, and names the routers that were not tapped when the tap ended.
func (p *tapPrinter) finish() {
	missing := slices.AppendSeq([]string{}, maps.Keys(p.missing))
	slices.Sort(missing)
	if p.objects() {
		// A write error is ignored, as in reporter.finish.
		_ = p.object(map[string]any{"type": "report", "messages": p.messages.Load(), "skipped": p.skipped, "not_tapped": missing})
		return
	}
	text := fmt.Sprintf("showed %s, skipped %d", command.Plural(p.messages.Load(), "message"), p.skipped)
	if len(missing) > 0 {
		text += "; not tapped: " + strings.Join(missing, ", ")
	}
	p.note("%s", text)
}
