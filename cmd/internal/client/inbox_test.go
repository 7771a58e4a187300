package client

import (
	"fmt"
	"io"
	"net"
	"testing"
	"testing/synctest"

	goamqp "github.com/Azure/go-amqp"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
)

// Each value arrives in several frames, after an aborted delivery and a heartbeat.
func TestInboxDecodesEveryType(t *testing.T) {
	for want, value := range map[string]any{
		"text":       "text",
		"é":          encoding.Char('é'),
		"-1250e-2":   encoding.Decimal32{0xb1, 0x80, 0x04, 0xe2},
		"9999999e90": encoding.Decimal32{0x77, 0xf8, 0x96, 0x7f},
		"1":          encoding.Decimal64{0x31, 0xc0, 7: 1},
		"7":          encoding.Decimal128{0x30, 0x40, 15: 7},
		"[NaN -Inf]": []any{encoding.Decimal32{0x7c}, encoding.Decimal64{0xf8}},
		"[A]":        encoding.Array{Constructor: 0x73, Elements: []any{encoding.Char('A')}},
		"[x:y A]":    encoding.Described{Descriptor: amqp.Symbol("x:y"), Value: encoding.Char('A')},
		"map[[k]:v]": encoding.Map{{Key: []any{"k"}, Value: "v"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			payload, err := (&messaging.Message{Body: value, Footer: encoding.Map{{Key: amqp.Symbol("x-opt-v"), Value: value}}}).Append(nil)
			if err != nil {
				t.Fatal(err)
			}
			local, remote := amqptest.NewPipe(1 << 16)
			go func() {
				if got, err := acceptOne(t, local); err != nil || fmt.Sprint(got) != want {
					t.Errorf("got %v, %v; want %s", got, err, want)
				}
			}()
			p := amqptest.NewPeer(t, remote)
			defer p.Drop()
			p.Handshake(amqptest.Open("router"))
			p.Want("", "begin")
			begin := amqptest.Begin()
			begin.HasRemoteChannel = true
			p.Write(begin)
			var attach frames.Attach
			p.Want("", "attach").Decode(&attach)
			p.Write(amqptest.Sending(attach.Name, 0, "q"))
			p.Want("", "flow")
			aborted, whole := amqptest.Transfer(0, 0), amqptest.Transfer(0, 1)
			aborted.HasMessageFormat, whole.HasMessageFormat = true, true
			p.Write(amqptest.With(amqptest.More(aborted), payload[:2]), amqptest.Abort(0), frames.AppendHeartbeat(nil))
			p.Stream(whole, payload, 5)
			p.Until("the message is settled", "disposition")
		})
	}
}

func acceptOne(t *testing.T, socket *amqptest.End) (body any, err error) {
	var inbox Inbox
	conn, err := goamqp.NewConn(t.Context(), inbox.intercept(socket), nil)
	if err != nil {
		return nil, err
	}
	session, err := conn.NewSession(t.Context(), nil)
	if err != nil {
		return nil, err
	}
	receiver, err := session.NewReceiver(t.Context(), "q", &goamqp.ReceiverOptions{Credit: 10})
	if err != nil {
		return nil, err
	}
	m, err := inbox.Receive(t.Context(), receiver)
	if err != nil {
		return nil, err
	}
	return m.Value, receiver.AcceptMessage(t.Context(), m)
}

func TestInboxLimitsMessageSize(t *testing.T) {
	for size, tooLarge := range map[int]bool{5: false, 6: true} {
		local, remote := net.Pipe()
		go func() {
			_, _ = remote.Write(amqptest.Wire(amqptest.Header(frames.ProtoAMQP),
				amqptest.With(amqptest.More(amqptest.Transfer(0, 0)), make([]byte, 5)), amqptest.With(amqptest.Next(0), make([]byte, size))))
			_ = remote.Close()
		}()
		if _, err := io.ReadAll((&Inbox{MaxMessageSize: 10}).intercept(local)); (err != nil) != tooLarge {
			t.Errorf("%d bytes: %v", 5+size, err)
		}
	}
}
