package qd

import (
	"errors"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// AppendTracked appends the message that tells whether the address with this key
// has a destination: a list of both.
func AppendTracked(b []byte, key string, has bool) []byte {
	b = encoding.AppendDescriptor(b, encoding.DescAMQPValue)
	b, mark := encoding.BeginList(b)
	b = encoding.AppendBool(encoding.AppendString(b, key), has)
	return encoding.EndList(b, mark, 2)
}

// DecodeTracked reads such a message.
func DecodeTracked(b []byte) (key string, has bool, err error) {
	m, err := messaging.DecodeMessage(b)
	if err != nil {
		return "", false, err
	}
	list, _ := m.Body.([]any)
	if len(list) >= 2 {
		key, ok1 := list[0].(string)
		has, ok2 := list[1].(bool)
		if ok1 && ok2 {
			return key, has, nil
		}
	}
	return "", false, errors.New("a tracking message must be a list of an address and a boolean")
}

// AppendHeartbeat appends the n-th heartbeat.
func AppendHeartbeat(b []byte, n uint32) []byte {
	return encoding.AppendInt(encoding.AppendDescriptor(b, encoding.DescAMQPValue), int32(n))
}
