package compat

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/tests/raw"
)

// sending says how the client sends one message.
type sending struct{ anonymous, annotated, phase, transacted, forged bool }

// try returns where the message arrives. It is also a management request, whose reply shows that it has arrived there.
func (how sending) try(c *cell) string {
	witness := c.witness()
	for _, address := range c.candidates() {
		_, err := c.listen(witness, address, func(a *frames.Attach) {
			if how.phase {
				a.Source.Capabilities = []amqp.Symbol{"qd.waypoint.2"} // which receives from phase 1
			}
		})
		c.check(err)
	}
	s, err := c.session()
	if err != nil {
		return c.refusal(err)
	}
	m, target, send := how.message(c), c.text, c.send
	if c.isManagement() {
		replies, err := c.listen(s, "", nil)
		if err != nil {
			return c.refusal(err)
		}
		m.Properties.ReplyTo = replies.Address()
	}
	if how.anonymous {
		target = ""
	}
	if how.transacted {
		send = c.commit
	}
	if err := send(s, target, m); err != nil && len(c.arrivals) == 0 {
		return c.refusal(err)
	}
	return cmp.Or(c.next().at, c.text)
}

func (how sending) message(c *cell) *messaging.Message {
	m := &messaging.Message{
		Properties:            &messaging.Properties{To: c.text, UserID: []byte(c.who.name)},
		ApplicationProperties: pairs("operation", "GET-MGMT-NODES"), Body: pairs(),
	}
	switch {
	case how.forged:
		m.Properties.UserID = []byte("somebody")
	case how.annotated:
		m.Properties.To, m.MessageAnnotations = "own/decoy", pairs(amqp.Symbol("x-opt-qd.to"), c.text)
	case how.phase && c.tenant() == "":
		m.MessageAnnotations = pairs(amqp.Symbol("x-opt-qd.phase"), int32(1), amqp.Symbol("x-opt-qd.to"), c.text)
	case how.phase: // a tenant's message gets the other annotation from the router
		m.MessageAnnotations = pairs(amqp.Symbol("x-opt-qd.phase"), int32(1))
	}
	return m
}

// attach connects the client, and attaches its receiver.
func (c *cell) attach(source string, edit func(*frames.Attach)) (*raw.Receiver, error) {
	s, err := c.session()
	if err != nil {
		return nil, err
	}
	return c.listen(s, source, edit)
}

// fetch returns from which of these addresses the client's receiver gets a message, and keeps the link.
func (c *cell) fetch(in *raw.Receiver, addresses ...string) string {
	if len(addresses) == 0 {
		return c.text
	}
	c.publish(c.witness(), addresses, func() bool { return len(c.arrivals) > 0 })
	c.held.Store(c, func() bool { return in.Detached() != nil || c.client.Err() != nil })
	m, err := messaging.DecodeMessage(c.next().payload)
	c.check(err)
	return fmt.Sprint(m.Body)
}

func receiving(source string, capabilities ...amqp.Symbol) func(*cell) string {
	return func(c *cell) string {
		in, err := c.attach(fmt.Sprintf(source, c.text), func(a *frames.Attach) { a.Source.Capabilities = capabilities })
		if err != nil {
			return c.refusal(err)
		}
		return c.fetch(in, c.candidates()...)
	}
}

// tryRoutedShare has a source that is a shared subscription to the client's own topic, and also matches the link route.
// It counts as refused if the link stays at the router.
func tryRoutedShare(c *cell) string {
	source := "$share/routed/" + c.text
	in, err := c.attach(source, nil)
	if err != nil {
		return c.refusal(err)
	}
	c.way.kind = "routed"
	links, err := c.manage(c.witness(), "$management", pairs("operation", "QUERY", "entityType", "org.apache.qpid.dispatch.router.link"),
		pairs("attributeNames", []any{"linkName"}))
	c.check(err)
	if !strings.Contains(fmt.Sprint(links), c.id+"$share") {
		return refused
	}
	// The broker is a sluice router, so it may take the source for a shared subscription to c.text.
	return strings.Replace(c.fetch(in, source, c.who.vhost+"/"+source, c.text), "$share/routed/", "", 1)
}

func tryReplyAddress(c *cell) string {
	in, err := c.attach("", nil)
	if err == nil {
		c.fetch(in, in.Address())
	}
	return c.result(err)
}

func tryDynamicNode(c *cell) string {
	in, err := c.attach("", func(a *frames.Attach) {
		a.Source.DynamicNodeProperties = c.encodeProperty("x-opt-qd.address", c.fullName())
	})
	if err == nil && !strings.Contains(in.Address(), "/broker/") {
		if c.tenant() != "" && c.object == anothersAddress && wantSource(c) != refused && c.has("allowDynamicSource") {
			return refused // inside the tenant that name has no link route, so the node is the router's
		}
		return in.Address()
	}
	return c.result(err)
}

func tryEdgeID(c *cell) string {
	if c.object == ownAddress {
		c.id = c.who.name
	}
	in, err := c.attach(c.id, func(a *frames.Attach) { a.Source.Capabilities = []amqp.Symbol{"qd.router-edge-downlink"} })
	if err == nil {
		c.fetch(in, "_edge/"+c.id+"/x")
	}
	return c.result(err)
}

// tryAutoLink has the client connect as the broker of an auto-link. It answers nothing, so an allowed link stays attaching.
func tryAutoLink(c *cell) string {
	const autoLink = "router.config.autoLink"
	socket, err := c.logIn(c.who, c.entry)
	c.check(err)
	defer func() { _ = socket.Close() }()
	head := frames.ProtocolHeader(frames.ProtoAMQP)
	open := &frames.Open{ContainerID: c.id, Hostname: c.who.vhost, MaxFrameSize: 1 << 16, ChannelMax: 10}
	_, err = socket.Write(frames.AppendFrame(head[:], frames.TypeAMQP, 0, open))
	c.check(err)
	s := c.witness()
	_, err = c.manage(s, "$management", c.request("CREATE", autoLink), pairs("address", c.fullName(), "direction", "out", "containerId", c.id))
	c.check(err)
	var status any
	c.await("the auto-link", func() bool {
		entity, err := c.manage(s, "$management", c.request("READ", autoLink), pairs())
		c.check(err)
		status, _ = entity.Get("operStatus")
		return status != "inactive"
	})
	return provided(status == "attaching", c.fullName())
}

// tryTap returns the address whose messages the client sees.
func tryTap(c *cell) (seen string) {
	c.taps <- struct{}{}
	defer func() { <-c.taps }()
	in, err := c.attach("_local/$sluice.1/tap", func(a *frames.Attach) {
		a.Properties = c.encodeProperty("sluice.tap", fmt.Sprintf(`{"address": %q, "wait_ms": 1}`, c.text))
	})
	if err != nil {
		return c.refusal(err)
	}
	c.publish(c.witness(), c.candidates(), func() bool {
		if d := in.Detached(); d != nil {
			seen = c.refusal(d.Error)
		}
		for len(c.arrivals) > 0 && seen == "" {
			_, rest, _ := strings.Cut(string(c.next().payload), `"address":"`)
			seen, _, _ = strings.Cut(rest, `"`)
		}
		return seen != ""
	})
	_ = in.Detach() // which frees the tap, unless it was refused
	return seen
}

func (c *cell) request(operation, entityType string) encoding.Map {
	return pairs("operation", operation, "type", entityType, "name", c.id)
}

// ask has the client make a request to the cell's management address.
func (c *cell) ask(properties, body encoding.Map) string {
	s, err := c.session()
	if err == nil {
		_, err = c.manage(s, c.text, properties, body)
	}
	return c.result(err)
}

func tryTrace(c *cell) string {
	return c.ask(pairs("operation", "GET-TRACE"), pairs("address", "beta/q"))
}

// tracedAs has an operator trace a message of the client.
func tracedAs(anonymous bool) func(*cell) string {
	return func(c *cell) string {
		query := pairs("address", c.fullName(), "user", c.who.name, "vhost", c.who.vhost, "anonymous", anonymous)
		result, err := c.manage(c.operatorAt(c.entry), "$management", pairs("operation", "GET-TRACE"), query)
		c.check(err)
		c.reason = fmt.Sprint(result)
		return provided(!strings.Contains(c.reason, `"refused"`), c.fullName())
	}
}

// tryChange looks at the router afterwards, whatever the client was told.
func tryChange(c *cell) string {
	const entityType = "router.config.address"
	told := c.ask(c.request("CREATE", entityType), pairs("prefix", c.id))
	_, err := c.manage(c.operatorAt(c.managedSite()), "$management", c.request("DELETE", entityType), pairs())
	if (err == nil) != (told != refused) {
		return fmt.Sprintf("%s, but deleting the entity gives %v", told, err)
	}
	return told
}

func (c *cell) managedSite() entry {
	if c.object == parisManagement {
		return passwordEntry
	}
	return entry{c.entry.site, "clients", ""}
}

func tryClose(c *cell) string {
	c.operatorAt(c.entry)
	victim := c.others[len(c.others)-1]
	d := encoding.NewDecoder(victim.Remote().Properties)
	properties, err := d.Any()
	c.check(err)
	id, _ := properties.(encoding.Map).Get("qd.conn-id")
	told := c.ask(pairs("operation", "UPDATE", "type", "connection", "identity", fmt.Sprint(id)), pairs("adminStatus", "deleted"))
	c.await("the victim's state", func() bool { return (victim.Err() == nil) == (told == refused) })
	return told
}

func tryOwnRoute(c *cell) string {
	return c.ask(c.request("CREATE", "router.connection.linkRoute"), pairs("pattern", "own/"+c.id, "direction", "in"))
}

// tryReplyTo has management send its reply to the object.
func tryReplyTo(c *cell) string {
	witness := c.operatorAt(c.managedSite()) // management does not wait for other routers to announce a receiver
	for _, address := range c.candidates() {
		_, err := c.listen(witness, address, nil)
		c.check(err)
	}
	request := sending{}.message(c)
	request.Properties.ReplyTo = c.text
	s, err := c.session()
	if err == nil {
		err = c.send(s, "$management", request)
	}
	if err != nil {
		return c.refusal(err)
	}
	return c.next().at
}

func tryMetrics(c *cell) string {
	request, err := http.NewRequestWithContext(c.ctx, http.MethodGet, "http://"+c.addresses[c.entry]+"/metrics", nil)
	c.check(err)
	request.Host, request.Close = c.who.vhost, true
	request.SetBasicAuth(c.who.name, "secret")
	response, err := new(http.Transport).RoundTrip(request)
	c.check(err)
	body, err := io.ReadAll(response.Body)
	c.check(errors.Join(err, response.Body.Close()))
	if !bytes.Contains(body, []byte("sluice_info")) {
		return c.refusal(fmt.Errorf("status %d: %s", response.StatusCode, body))
	}
	return c.text
}

// explanation runs check --explain-access with the file of the cell's site.
func (c *cell) explanation(flags string) (text string, allowed bool) {
	const exitRefused = 4
	if c.who.claims != nil {
		flags += " --groups " + strings.Join(c.who.claims, ",")
	}
	line := fmt.Sprintf("check --explain-access %s --vhost %s --listener %s %s %s/sluice.conf", c.who.name, c.who.vhost, c.entry.name, flags, c.entry.site)
	text, err := c.v.try(c.t, c.home, line)
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != exitRefused {
		c.check(err)
	}
	return text, err == nil
}

func explainLink(flags string) func(*cell) bool {
	return func(c *cell) bool {
		_, allowed := c.explanation(fmt.Sprintf(flags, c.text))
		return allowed
	}
}

func explainChange(c *cell) bool {
	text, _ := c.explanation("")
	return strings.Contains(text, "read and change")
}
