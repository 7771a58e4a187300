package main

import (
	"encoding/binary"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
)

// Each command is sent many more aborted deliveries than it has credit, and renews the credit, but never exceeds it.
func TestCreditSurvivesAbortedDeliveries(t *testing.T) {
	for command, credit := range map[string]int{
		"receive q --credit 1":        1,
		"receive q -n 2":              2,
		"receive q --credit 5 --hold": 5,
		"reply q":                     1,
		"request q x --timeout 5m":    10,
		"bench -n 1 --credit 4":       4,
		"stat --timeout 5m":           64,
		"manage query --timeout 5m":   64,
	} {
		t.Run(command, func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			noError(t, err)
			ended := make(chan int, 1)
			go func() {
				ended <- sluice(strings.Fields("sluice "+command+" --sasl none --url amqp://"+l.Addr().String()), io.Discard, io.Discard)
			}()
			results := make(chan error, 2) // bench has two connections
			conns := make(chan net.Conn, 2)
			go func() {
				defer close(conns)
				for {
					conn, err := l.Accept()
					if err != nil {
						return
					}
					conns <- conn
					go func() { results <- (&aborter{t: t, conn: conn, credit: credit, left: 3 * credit}).serve() }()
				}
			}()
			if err := <-results; err != nil {
				t.Errorf("the credit was not renewed: %v", err)
			}
			noError(t, l.Close())
			for conn := range conns {
				_ = conn.Close()
			}
			<-ended
		})
	}
}

// An aborter is a server that accepts every link, and aborts every delivery for which it gets credit.
type aborter struct {
	t      *testing.T
	conn   net.Conn
	credit int // the most that the receiver may have
	left   int // deliveries to abort
	sent   int

	receiver frames.Attach
}

// serve returns nil when the receiver has given credit after the last abort.
func (a *aborter) serve() error {
	header := make([]byte, frames.HeaderSize)
	if err := a.conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		return err
	}
	if _, err := io.ReadFull(a.conn, header); err != nil {
		return err
	}
	for out := header; a.left >= 0; {
		if _, err := a.conn.Write(out); err != nil {
			return err
		}
		if _, err := io.ReadFull(a.conn, header); err != nil {
			return err
		}
		body := make([]byte, binary.BigEndian.Uint32(header)-frames.HeaderSize)
		if _, err := io.ReadFull(a.conn, body); err != nil {
			return err
		}
		channel, answers := binary.BigEndian.Uint16(header[6:]), []any{}
		for _, f := range a.answer(channel, body) {
			answers = append(answers, f.On(channel))
		}
		out = amqptest.Wire(answers...)
	}
	return nil
}

func (a *aborter) answer(channel uint16, body []byte) []amqptest.Frame {
	switch code, _, _ := frames.PeekPerformative(body); code {
	case encoding.DescOpen:
		return []amqptest.Frame{{Body: amqptest.Open("aborter")}}
	case encoding.DescBegin:
		begin := amqptest.Begin()
		begin.RemoteChannel, begin.HasRemoteChannel = channel, true
		return []amqptest.Frame{{Body: begin}}
	case encoding.DescAttach:
		var attach frames.Attach
		if _, err := attach.Decode(body); err != nil {
			a.t.Error(err)
		}
		if attach.Role == amqp.RoleSender {
			return []amqptest.Frame{{Body: amqptest.Receiving(attach.Name, attach.Handle, "q")}, {Body: amqptest.Flow(attach.Handle, 0, 1)}}
		}
		a.receiver = attach
		reply := amqptest.Sending(attach.Name, attach.Handle, "")
		reply.Source.Address = "q"
		return []amqptest.Frame{{Body: reply}}
	case encoding.DescFlow:
		var flow frames.Flow
		if _, err := flow.Decode(body); err != nil {
			a.t.Error(err)
		}
		if flow.HasHandle {
			return a.abortAll(int(flow.DeliveryCount) + int(flow.LinkCredit) - a.sent)
		}
	case encoding.DescDisposition:
		a.t.Error("an aborted delivery was settled")
	}
	return nil
}

func (a *aborter) abortAll(credit int) (out []amqptest.Frame) {
	if credit > a.credit {
		a.t.Errorf("after %d aborts the credit is %d, want at most %d", a.sent, credit, a.credit)
	}
	for range credit {
		first, last := amqptest.More(amqptest.Transfer(a.receiver.Handle, uint32(a.sent))), amqptest.Abort(a.receiver.Handle)
		first.HasMessageFormat, last.More = true, a.sent%2 == 0 // aborted overrides more
		out = append(out, amqptest.With(first, amqptest.Text("text")[:5]), amqptest.Frame{Body: last})
		a.sent, a.left = a.sent+1, a.left-1
	}
	return out
}
