package client

import goamqp "github.com/Azure/go-amqp"

// DecodeExcerpt decodes a message that a tap has copied. If b cannot be decoded, it returns a message with b as its body.
func DecodeExcerpt(b []byte) *goamqp.Message {
	m := new(goamqp.Message)
	if decodeMessage(m, b) != nil {
		return goamqp.NewMessage(b)
	}
	return m
}
