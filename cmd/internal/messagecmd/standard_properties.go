package messagecmd

import (
	"math"
	"time"

	goamqp "github.com/Azure/go-amqp"
	"github.com/urfave/cli/v2"

	"sluice/cmd/internal/command"
)

// standardPropertyFlags are named after the fields of the properties section (§3.2.4).
func standardPropertyFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "subject", Usage: "set the message subject to `SUBJECT`"},
		&cli.StringFlag{Name: "message-id", Usage: "set the ID of every message to the string `ID`"},
		&cli.StringFlag{Name: "correlation-id", Usage: "set the correlation ID to the string `ID`"},
		&cli.StringFlag{Name: "reply-to", Usage: "ask for replies at `ADDRESS`"},
		&cli.StringFlag{Name: "content-type", Usage: "set the MIME `TYPE` of the body, such as application/json"},
		&cli.StringFlag{Name: "content-encoding", Usage: "state the `ENCODING` that the body already has, such as gzip"},
		&cli.StringFlag{Name: "group-id", Usage: "put the messages in the group `ID`"},
		&cli.IntFlag{Name: "group-sequence", Usage: "set the position in the group to `N`"},
		&cli.StringFlag{Name: "reply-to-group-id", Usage: "ask for replies in the group `ID`"},
		&cli.StringFlag{Name: "user-id", Usage: "name `USER` as the producer of the messages (default: your user, if the router requires a user-id)"},
		&cli.StringFlag{Name: "creation-time", Usage: "set the creation time to the RFC 3339 `TIMESTAMP` (default: now)"},
		&cli.StringFlag{Name: "absolute-expiry-time", Usage: "set the expiry time to the RFC 3339 `TIMESTAMP`"},
	}
}

// standardProperties reads standardPropertyFlags and --to.
func standardProperties(c *cli.Context) (p goamqp.MessageProperties, err error) {
	if err := checkTextOptions(c, "to", "subject", "message-id", "correlation-id", "reply-to", "group-id", "reply-to-group-id"); err != nil {
		return p, err
	}
	text := func(name string) *string {
		if !command.Given(c, name) {
			return nil
		}
		return new(c.String(name))
	}
	p = goamqp.MessageProperties{
		To: text("to"), Subject: text("subject"), ReplyTo: text("reply-to"),
		ContentType: text("content-type"), ContentEncoding: text("content-encoding"),
		GroupID: text("group-id"), ReplyToGroupID: text("reply-to-group-id"),
		UserID: []byte(c.String("user-id")),
	}
	if id := text("message-id"); id != nil {
		p.MessageID = *id
	}
	if id := text("correlation-id"); id != nil {
		p.CorrelationID = *id
	}
	if c.IsSet("group-sequence") {
		n := int64(c.Int("group-sequence"))
		if n < 0 || n > math.MaxUint32 {
			return p, command.Usagef("--group-sequence must be from 0 to %d, but is %d", uint32(math.MaxUint32), n)
		}
		p.GroupSequence = new(uint32(n))
	}
	p.CreationTime, err = timestamp(c, "creation-time")
	if err != nil {
		return p, err
	}
	p.AbsoluteExpiryTime, err = timestamp(c, "absolute-expiry-time")
	return p, err
}

// timestamp parses an option as an RFC 3339 time. It returns nil if the option is not given.
func timestamp(c *cli.Context, name string) (*time.Time, error) {
	if !command.Given(c, name) {
		return nil, nil
	}
	t, err := time.Parse(time.RFC3339, c.String(name))
	if err != nil {
		return nil, command.Usagef("--%s %q is not valid; use a timestamp such as 2030-01-31T12:00:00Z", name, c.String(name))
	}
	return &t, nil
}

// userIDProperty is present in a router's open frame if the client's messages must have a user-id. Its value is the name of
// the client's user, which the client cannot know if it has logged in with a certificate or a token.
const userIDProperty = "sluice.user-id"

// addUserID gives m the user-id that the peer of conn requires, unless m has one.
func addUserID(m *goamqp.Message, conn *goamqp.Conn) {
	user, _ := conn.Properties()[userIDProperty].(string)
	if user == "" {
		return
	}
	if m.Properties == nil {
		m.Properties = new(goamqp.MessageProperties)
	}
	if len(m.Properties.UserID) == 0 {
		m.Properties.UserID = []byte(user)
	}
}
