package transport

import "sluice/amqp/encoding"

// Product is the connection property "product" of the peer's open; empty if it has none.
func (c *Conn) Product() string { return c.Property("product") }

// Property is a string among the connection properties of the peer's open; empty if it has none.
func (c *Conn) Property(name string) string {
	d := encoding.NewDecoder(c.remote.Properties)
	n, body, err := d.Map()
	for ; err == nil && n >= 2; n -= 2 {
		var key []byte
		if key, err = body.Symbol(); err == nil && string(key) == name {
			value, _ := body.String()
			return string(value)
		}
		if err == nil {
			err = body.Skip()
		}
	}
	return ""
}
