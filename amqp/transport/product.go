package transport

import (
	"slices"
	"strings"

	"sluice/amqp/encoding"
	"sluice/amqp/frames"
)

// Quirks say how a peer needs special treatment. This is the only file of the router that looks at a product name.
type Quirks struct {
	// JMS marks any client that follows the AMQP JMS mapping, which has it ask to be the sole connection of its
	// container. It recovers from a lost connection, but never from a detach.
	JMS bool
	// QpidJMS marks that library, for what it does beyond the mapping. It ignores the outcomes of non-durable messages,
	// settles every message that its application has seen, and releases the others when a consumer closes.
	QpidJMS bool
	// Artemis can strand a message that is handed back during a drain, and has its own rules for addresses.
	Artemis bool
	// ActiveMQ keeps durable subscriptions as in the JMS mapping, but offers no capability that says so.
	ActiveMQ bool
	// Dispatch and Sluice mark routers.
	Dispatch, Sluice bool
	// IgnoresAbort and BreaksOnDrain are the values for the fields of a Conn to a route container.
	IgnoresAbort, BreaksOnDrain bool
}

// QuirksOf returns the quirks of the peer that has sent open.
func QuirksOf(open *frames.Open) Quirks {
	q := Quirks{JMS: slices.Contains(open.DesiredCapabilities, "sole-connection-for-container")}
	switch product := property(open, "product"); product {
	case "QpidJMS":
		q.QpidJMS = true
	case "ActiveMQ":
		q.ActiveMQ = true
	case "qpid-dispatch-router":
		q.Dispatch = true
	case "sluice":
		q.Sluice = true
	case "RabbitMQ":
		version := property(open, "version")
		q.IgnoresAbort = true
		q.BreaksOnDrain = version == "3.10.8" || version == "3.11.0"
	default:
		q.Artemis = strings.Contains(strings.ToLower(product), "artemis")
	}
	return q
}

// Quirks are those of the peer. They are decided at its open, and may be read from anywhere after that.
func (c *Conn) Quirks() Quirks { return c.quirks }

// Product is the connection property "product" of the peer's open; empty if it has none.
func (c *Conn) Product() string { return c.Property("product") }

// Property is a string among the connection properties of the peer's open; empty if it has none.
func (c *Conn) Property(name string) string { return property(&c.remote, name) }

func property(open *frames.Open, name string) string {
	value, _ := encoding.Lookup(open.Properties, name)
	text, _ := value.String()
	return string(text)
}
