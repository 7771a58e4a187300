package client

import goamqp "github.com/Azure/go-amqp"

// Encoded returns a message that go-amqp sends as exactly the bytes of payload, which must not be empty.
//
// go-amqp has no call for this, but it lets a value encode itself, as goamqp.Null does. The value gets the buffer of the whole
// message, and replaces its content. The type of that buffer is internal to go-amqp, so it is inferred from a method.
func Encoded(payload []byte, format uint32) *goamqp.Message {
	return &goamqp.Message{Format: format, Value: newVerbatim(goamqp.Null{}.Marshal, payload)}
}

// A messageBuffer is the buffer into which go-amqp encodes a message.
type messageBuffer interface {
	Reset()
	Append([]byte)
}

type verbatim[B messageBuffer] []byte

func newVerbatim[B messageBuffer](_ func(B) error, payload []byte) verbatim[B] { return payload }

// Marshal discards the section descriptor that go-amqp has written, and writes v instead.
func (v verbatim[B]) Marshal(buffer B) error {
	buffer.Reset()
	buffer.Append(v)
	return nil
}
