// Package topic finds all patterns that the subject of a message matches. It is pure.
//
//	method  tokens are separated by  one token  any number of tokens
//	AMQP    .                        *          #, anywhere
//	MQTT    /                        +          #, at the end
package topic
