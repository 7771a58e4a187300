package client

import goamqp "github.com/Azure/go-amqp"

// DecodeExcerpt decodes a message that a tap has copied. What cannot be decoded becomes the body.
func DecodeExcerpt(b []byte) *goamqp.Message {
	m := new(goamqp.Message)
	if decodeMessage(m, b) != nil {
		return goamqp.NewMessage(b)
	}
	return m
}
