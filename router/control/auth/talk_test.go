package auth

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"testing"

	"sluice/amqp/frames"
	"sluice/amqp/sasl"
)

// What is wrong with an authentication service is said of the service, by its name.
func TestService_Wrong(t *testing.T) {
	header := frames.ProtocolHeader(frames.ProtoSASL)
	for want, answer := range map[string]string{
		`the authentication service "corporate" does not speak AMQP 1.0, but answers with "HTTP/1.1"; check host, port and sslProfile in the authServicePlugin`: "HTTP/1.1 400 Bad Request",
		`the authentication service "corporate" sent a frame of 16777216 bytes, but the limit is 1048576`:                                                       string(header[:]) + "\x01\x00\x00\x00\x02\x01\x00\x00",
		`the authentication service "corporate" closed the connection`:                                                                                          "AMQP",
	} {
		s := NewService("corporate")
		s.Dial = func(context.Context) (net.Conn, error) {
			here, there := net.Pipe()
			go func() {
				io.ReadFull(there, make([]byte, frames.ProtocolHeaderSize))
				io.WriteString(there, answer)
				there.Close()
			}()
			return here, nil
		}
		if _, err := s.connect(t.Context()); err == nil || err.Error() != want {
			t.Errorf("got %v\nwant %s", err, want)
		}
	}
	if !errors.Is(NewService("corporate").late(), sasl.ErrBusy) {
		t.Error("a client may not try again when the service was late")
	}
}

// An outcome that cannot be decoded has the code 0, which would mean that the login has succeeded.
func TestService_MalformedAnswer(t *testing.T) {
	for name, body := range map[string]string{
		"challenge that is a number": "\x00\x53\x42\xc0\x02\x01\x43",
		"outcome that is text":       "\x00\x53\x44\xc0\x04\x01\xa1\x01x",
		"outcome without a code":     "\x00\x53\x44\x45",
	} {
		frame := string([]byte{0, 0, 0, byte(frames.HeaderSize + len(body)), 2, 1, 0, 0}) + body
		service := &talk{with: NewService("corporate"), in: bufio.NewReader(strings.NewReader(frame))}
		if _, _, err := service.answer(); err == nil || !strings.Contains(err.Error(), "broke the AMQP protocol") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
