package management

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/router/address"
	"sluice/router/control/schema"
	"sluice/router/control/service"
)

// A site of "sluice mesh" admits anonymous local clients as administrators, which must not give them
// a way into other sites. So a site changes the entities that decide who can connect only for
//
//   - a client that is connected to it, or
//   - a user who has logged in at another site.
//
// Nothing in a message proves its origin, and Qpid Dispatch relays everything. The client's router
// therefore records the request, and the target asks that router to attest it with the site's key.

// accessTypes are the entity types that decide who can connect to a router, and where it connects.
var accessTypes = []string{"listener", "connector", "sslProfile", "proxyProfile", "authServicePlugin", "oauthProvider", "policy", "vhost"}

const (
	// attestOperation has the body [nonce, request], and the reply [certificate, signature]. The
	// prefix marks it as read-only.
	attestOperation = "GET-ATTESTATION"
	attestTimeout   = 5 * time.Second
	maxAttestation  = 16 << 10 // bytes

	// A record outlives its request if that is never delivered, or goes to Qpid Dispatch.
	maxRecords     = 4096
	recordLifetime = time.Minute

	accessRule = "listeners, connectors, their profiles and vhosts of a site can be changed only by its own clients, and by users who have logged in at another interior site"
)

// siteKeys are the credentials of a router that may be a site.
type siteKeys interface {
	IsSite() bool
	SignAsSite(statement []byte) (certificate, signature []byte, err error)
	VerifySite(statement, certificate, signature []byte) error
}

// ProtectSite makes the agent restrict changes of access while the router is a site of "sluice mesh".
// It is called before Run.
//
// The returned function must see each request of a client before it is forwarded, as far as it has
// arrived, and returns the reason if it must be refused. own says that the request is for this router.
// It is safe for concurrent use.
func (a *Agent) ProtectSite(keys siteKeys) func(message []byte, complete, own, loggedIn bool) (refusal string) {
	a.site = &siteGuard{keys: keys, serve: a.serve}
	return a.site.screen
}

// A siteGuard enforces the rule described at the top of this file. It is nil for an agent without ProtectSite.
type siteGuard struct {
	keys  siteKeys
	serve func(net.Conn)
	requestRecords
}

// requestRecords are the recent requests of this router's clients. They are safe for concurrent use.
type requestRecords struct {
	mu      sync.Mutex
	records []requestRecord // oldest first
}

// A requestRecord identifies a client's request by its bare message or, if that was still arriving, by
// the first part.
type requestRecord struct {
	replyTo  [sha256.Size]byte
	own      bool
	complete bool
	size     int
	digest   [sha256.Size]byte
	expires  time.Time
	origin   *origin // only in Agent.origins
	reason   string  // only in Agent.denials
}

func (r *requestRecord) matches(bare []byte) bool {
	return (len(bare) == r.size || (len(bare) > r.size && !r.complete)) && sha256.Sum256(bare[:r.size]) == r.digest
}

// bareMessage returns the part of a message that forwarding leaves unchanged.
func bareMessage(message []byte) []byte {
	envelope, _ := messaging.Scan(message, messaging.SectionProperties)
	return message[envelope.Properties.Start:]
}

// changesAccess reports whether a request may change an entity of the accessTypes.
func changesAccess(q *request) bool {
	if q.err != nil || !changes(q.operation) {
		return false
	}
	typ := q.typ
	if typ == "" {
		typ, _, _ = strings.Cut(q.identity, "/")
	}
	e := schema.ByName(typ)
	return e == nil || e.Kind == schema.Abstract || slices.Contains(accessTypes, e.Name)
}

func (g *siteGuard) active() bool { return g != nil && g.keys.IsSite() }

func (g *siteGuard) screen(message []byte, complete, own, loggedIn bool) (refusal string) {
	if !g.active() {
		return ""
	}
	q, err := decode(message)
	switch {
	case complete && (err != nil || !changesAccess(q)):
	case !own && !loggedIn:
		return accessRule
	case err == nil:
		bare := bareMessage(message)
		g.add(requestRecord{replyTo: sha256.Sum256([]byte(q.replyTo)), own: own, complete: complete, size: len(bare), digest: sha256.Sum256(bare)})
	}
	return ""
}

func (rs *requestRecords) add(r requestRecord) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if len(rs.records) == maxRecords {
		rs.records = slices.Delete(rs.records, 0, 1)
	}
	r.expires = time.Now().Add(recordLifetime)
	rs.records = append(rs.records, r)
}

// takeFirst removes and returns the oldest record that matches and has not expired.
func (rs *requestRecords) takeFirst(matches func(requestRecord) bool) (r requestRecord, found bool) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	now := time.Now()
	rs.records = slices.DeleteFunc(rs.records, func(r requestRecord) bool { return now.After(r.expires) })
	i := slices.IndexFunc(rs.records, matches)
	if i >= 0 {
		r = rs.records[i]
		rs.records = slices.Delete(rs.records, i, i+1)
	}
	return r, i >= 0
}

// take removes the record of a request, and reports whether there was one.
func (g *siteGuard) take(replyTo string, bare []byte, own bool) bool {
	key := sha256.Sum256([]byte(replyTo))
	_, found := g.takeFirst(func(r requestRecord) bool { return r.replyTo == key && r.own == own && r.matches(bare) })
	return found
}

// needsAttestation reports whether a request may change access, and is not from this router's clients.
func (g *siteGuard) needsAttestation(q *request, message []byte) bool {
	return g.active() && !g.take(q.replyTo, bareMessage(message), true) && changesAccess(q)
}

// statement returns the bytes that a site signs to attest a request. The prefix sets them apart from the data that the same
// key signs for TLS and renewal.
func statement(nonce, bare []byte) []byte {
	n := sha256.Sum256(nonce)
	b := sha256.Sum256(bare)
	return slices.Concat([]byte("sluice management attestation\x00"), n[:], b[:])
}

// binaryPair reads the body of an attestation or of the request for one.
func binaryPair(body any) (first, second []byte) {
	if list, _ := body.([]any); len(list) == 2 {
		first, _ = list[0].([]byte)
		second, _ = list[1].([]byte)
	}
	return first, second
}

// attest answers attestOperation, once for each request of a logged-in user.
func (g *siteGuard) attest(q *request) *reply {
	nonce, bare := binaryPair(q.body)
	original, err := decode(bare)
	if err != nil || !g.take(original.replyTo, bare, false) {
		return failed(&Status{statusNotFound, "no logged-in user of this site has sent the request"}, false)
	}
	certificate, signature, err := g.keys.SignAsSite(statement(nonce, bare))
	if err != nil {
		return failed(&Status{statusInternalError, err.Error()}, false)
	}
	r, _ := value(statusOK, []any{certificate, signature}) // binaries always encode
	return r
}

// A heldRequest waits for its attestation.
type heldRequest struct {
	q *request
	m service.Message
}

// verifyAll passes requests on in order, after setting the error of those without an attestation.
func (g *siteGuard) verifyAll(ctx context.Context, held <-chan heldRequest, decided chan<- heldRequest) {
	for {
		select {
		case <-ctx.Done():
			return
		case h := <-held:
			if err := g.verify(ctx, h.q.replyTo, bareMessage(h.m.Bytes)); err != nil {
				h.q.fail(&Status{statusForbidden, fmt.Sprintf("%s: %s, but %v; connect to this site instead", statusWords[statusForbidden], accessRule, err)})
			}
			decided <- h
		}
	}
}

// verify asks the router that replyTo leads to for an attestation.
func (g *siteGuard) verify(ctx context.Context, replyTo string, bare []byte) error {
	if !address.IsReply(replyTo) {
		return errors.New("the reply-to is not a dynamic address")
	}
	nonce := []byte(rand.Text())
	answer, err := g.ask(ctx, replyTo[:strings.LastIndexByte(replyTo, '/')+1]+address.Management, []any{nonce, bare})
	if err != nil {
		return errors.New("the client's router could not be asked about the login")
	}
	certificate, signature := binaryPair(answer.Body)
	if certificate == nil {
		return errors.New("the client has not logged in, or its router cannot confirm that")
	}
	return g.keys.VerifySite(statement(nonce, bare), certificate, signature)
}

// ask sends attestOperation to another router's management, and returns the reply.
func (g *siteGuard) ask(ctx context.Context, to string, body any) (*messaging.Message, error) {
	ctx, cancel := context.WithTimeout(ctx, attestTimeout)
	defer cancel()
	c, err := service.Dial(ctx, attestOperation, g.serve)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	replies := make(chan service.Message, 1)
	receiver, err := c.Receive(ctx, "", 1, maxAttestation, func(m service.Message) { replies <- m })
	if err != nil {
		return nil, err
	}
	question, err := (&messaging.Message{
		Properties:            &messaging.Properties{ReplyTo: receiver.Address()},
		ApplicationProperties: encoding.Map{{Key: "operation", Value: attestOperation}},
		Body:                  body,
	}).Append(nil)
	if err != nil {
		return nil, err
	}
	sender, err := c.Sender(ctx, to, 2*maxRequest)
	if err == nil {
		err = sender.Send(question, false, func(messaging.DeliveryState) {})
	}
	if err != nil {
		return nil, err
	}
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case m := <-replies:
		return messaging.DecodeMessage(m.Bytes)
	}
}
