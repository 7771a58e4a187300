package guards

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/coder/websocket"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
)

const timeout = 10 * time.Second

// The descriptors that frames begin with.
const (
	begin    = "\x00S\x11"
	attach   = "\x00S\x12"
	flow     = "\x00S\x13"
	transfer = "\x00S\x14"
	detach   = "\x00S\x16"
	closed   = "\x00S\x18"
	outcome  = "\x00S\x44"
)

// A login says how a peer connects. The zero value is an anonymous local client.
type login struct {
	user, password, id, from string
	cert                     *tls.Certificate
	header                   http.Header
	proxyLine                *string
	properties               []byte
	noSASL                   bool
	plain                    bool // use the plain listener
}

// A peer writes frames, and searches the router's for text. Unlike a client library, it can play every role.
type peer struct {
	*rig
	conn net.Conn
	err  error // the first one
}

func (r *rig) socket(l login) (net.Conn, error) {
	from, line := cmp.Or(l.from, "127.0.0.1"), ""
	if r.proxy && !l.plain {
		from, line = "127.0.0.1", *cmp.Or(l.proxyLine, new("PROXY TCP4 "+from+" 127.0.0.1 1 2\r\n"))
	}
	c, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}).Dial("tcp", r.addr(l.plain).String())
	if err != nil {
		r.Error(err)
		return nil, err
	}
	r.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(timeout))
	if _, err = io.WriteString(c, line); !r.tls || l.plain {
		return c, err
	}
	return tls.Client(c, &tls.Config{
		RootCAs: r.roots, ServerName: "localhost", CurvePreferences: []tls.CurveID{tls.X25519},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return cmp.Or(l.cert, new(tls.Certificate)), nil
		},
	}), err
}

func (r *rig) httpClient(l login) *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return r.socket(l) }}}
}

// get expects 200 for a legitimate attempt, and else the status denied.
func (r *rig) get(url string, denied int) {
	response, err := r.httpClient(login{}).Get(url)
	must(r.T, err)
	_ = response.Body.Close()
	if want := pick(r, http.StatusOK, denied); response.StatusCode != want {
		r.Fatalf("%s: %s, want %d", url, response.Status, want)
	}
}

// connect logs in, opens the connection and begins a session.
func (r *rig) connect(l login) *peer {
	p := &peer{rig: r}
	if r.ws && !l.plain {
		var ws *websocket.Conn
		if ws, _, p.err = websocket.Dial(r.Context(), "ws://mq.example.com", &websocket.DialOptions{HTTPClient: r.httpClient(l), HTTPHeader: l.header}); p.err == nil {
			p.conn = websocket.NetConn(r.Context(), ws, websocket.MessageBinary)
		}
	} else {
		p.conn, p.err = r.socket(l)
	}
	if !l.noSASL {
		init := &frames.SASLInit{Mechanism: "ANONYMOUS", InitialResponse: []byte{}}
		if l.cert != nil {
			init.Mechanism = "EXTERNAL"
		} else if l.user != "" {
			init.Mechanism, init.InitialResponse = "PLAIN", []byte("\x00"+l.user+"\x00"+cmp.Or(l.password, "pw"))
		}
		p.write(frames.AppendFrame(amqptest.Header(frames.ProtoSASL), frames.TypeSASL, 0, init))
		p.until(outcome)
	}
	o := amqptest.Open(cmp.Or(l.id, "peer"))
	o.Properties = l.properties
	p.write(frames.AppendFrame(frames.AppendFrame(amqptest.Header(frames.ProtoAMQP), frames.TypeAMQP, 0, o), frames.TypeAMQP, 0, amqptest.Begin()))
	return p
}

// user connects as alice for a legitimate attempt, and else as bob.
func (r *rig) user() *peer { return r.connect(login{user: pick(r, "alice", "bob")}) }

func (p *peer) write(b []byte) {
	if p.err == nil {
		_, _ = p.conn.Write(b) // a read finds out why
	}
}

func (p *peer) send(f amqptest.Performative, payload ...byte) {
	b := append(frames.AppendFrame(nil, frames.TypeAMQP, 0, f), payload...)
	binary.BigEndian.PutUint32(b, uint32(len(b)))
	p.write(b)
}

// until returns the first frame that contains text, or nil if the connection ends first.
func (p *peer) until(text string) []byte {
	for p.err == nil {
		head := make([]byte, 8)
		if _, p.err = io.ReadFull(p.conn, head); p.err != nil || string(head[:4]) == "AMQP" {
			continue
		}
		body := make([]byte, binary.BigEndian.Uint32(head)-8)
		_, p.err = io.ReadFull(p.conn, body)
		p.Logf("received %q", body)
		if bytes.Contains(body, []byte(text)) {
			return body
		}
		if bytes.HasPrefix(body, []byte(closed)) {
			p.err = errors.New(string(body))
		}
	}
	return nil
}

func (p *peer) want(text string) []byte {
	p.Helper()
	frame := p.until(text)
	if frame == nil {
		p.Fatalf("legitimate=%v: no %q: %q", p.legit, text, p.err)
	}
	return frame
}

// admitted expects a session for a legitimate attempt, and else a disconnect that mentions why.
func (p *peer) admitted(why string) {
	p.Helper()
	if p.legit {
		p.want(begin)
	} else if p.until(begin) != nil || errors.Is(p.err, os.ErrDeadlineExceeded) || !strings.Contains(p.err.Error(), why) {
		p.Fatalf("want a refusal with %q, got %q", why, p.err)
	}
}

// verdict expects the next frame of a kind to contain why unless the attempt is legitimate.
func (p *peer) verdict(kind, why string) {
	p.Helper()
	const amqpError = "\x00S\x1d"
	if frame := p.want(kind); bytes.Contains(frame, []byte(why)) == p.legit || p.legit && bytes.Contains(frame, []byte(amqpError)) {
		p.Fatalf("legitimate=%v: got %q", p.legit, frame)
	}
}

// tryLink attaches and detaches a link.
func (p *peer) tryLink(a *frames.Attach, why string) {
	p.Helper()
	p.send(a)
	p.want(attach)
	p.send(amqptest.Detach(a.Handle, true))
	p.verdict(detach, why)
}

func dynamic() *frames.Attach {
	a := amqptest.Receiving("replies", 0, "")
	a.Source = &messaging.Source{Dynamic: true}
	return a
}

func (p *peer) receive(a *frames.Attach) (answer []byte) {
	p.send(a)
	f := amqptest.Flow(a.Handle, 0, 10)
	f.IncomingWindow, f.OutgoingWindow = 100, 100
	p.send(f)
	return p.want(attach)
}

func (p *peer) publish(a *frames.Attach, message []byte) {
	p.send(a)
	p.want(attach)
	p.want(flow)
	p.send(amqptest.Transfer(a.Handle, 0), message...)
}

func (p *peer) message(target string, m *messaging.Message) {
	b, err := m.Append(nil)
	must(p.T, err)
	p.publish(amqptest.Sending("out", 1, target), b)
}

func pairs(list ...string) (m encoding.Map) {
	for i := 0; i < len(list); i += 2 {
		m = append(m, encoding.MapEntry{Key: list[i], Value: list[i+1]})
	}
	return m
}

var replyAddress = regexp.MustCompile(`amqp:/_topo/0/R/[^.]+\.\w{15}`)

// replyTo attaches a link for replies, once management has started.
func (p *peer) replyTo() string {
	probe := p.connect(login{plain: true})
	probe.send(amqptest.Sending("probe", 0, "_local/$management"))
	probe.want(flow)
	return string(replyAddress.Find(p.receive(dynamic())))
}

func createRequest(replyTo, entity string, attributes ...string) *messaging.Message {
	return &messaging.Message{
		Properties:            &messaging.Properties{To: "$management", ReplyTo: replyTo},
		ApplicationProperties: pairs("operation", "CREATE", "type", "org.apache.qpid.dispatch."+entity, "name", "made"),
		Body:                  pairs(attributes...),
	}
}

// answered expects management to create an entity for a legitimate attempt, and else to refuse with why.
func (p *peer) answered(why string) {
	p.Helper()
	if reply := p.want(transfer); !bytes.Contains(reply, []byte(pick(p.rig, "Created", why))) {
		p.Fatalf("legitimate=%v: got %q", p.legit, reply)
	}
}

func (p *peer) change() {
	p.message("$management", createRequest(p.replyTo(), "router.config.address", "prefix", "x"))
	p.answered("management is read-only")
}

func (p *peer) nameFile(target string) {
	p.message(target, createRequest(p.replyTo(), "sslProfile", "caCertFile", p.dir+"/ca"))
	p.answered("managementFileAccess")
}

func withCapability(a *frames.Attach, c amqp.Symbol) *frames.Attach {
	a.Source = cmp.Or(a.Source, new(messaging.Source))
	a.Target.Target = cmp.Or(a.Target.Target, new(messaging.Target))
	a.Source.Capabilities, a.Target.Target.Capabilities = []amqp.Symbol{c}, []amqp.Symbol{c}
	return a
}
