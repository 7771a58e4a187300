package management

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// echoKeys signs a statement with the statement itself.
type echoKeys struct{ siteKeys }

func (echoKeys) IsSite() bool { return true }

func (echoKeys) SignAsSite(statement []byte) (certificate, signature []byte, err error) {
	return []byte("site"), statement, nil
}

func createListener(port string) []byte {
	return orPanic((&messaging.Message{
		Properties:            &messaging.Properties{ReplyTo: "amqp:/_topo/0/A/temp.1"},
		ApplicationProperties: encoding.Map{{Key: "operation", Value: "CREATE"}, {Key: "type", Value: "listener"}},
		Body:                  encoding.Map{{Key: "port", Value: port}},
	}).Append(nil))
}

func TestAttestation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, sent := &siteGuard{keys: echoKeys{}}, createListener("1")
		expect := func(what string, message []byte, status int32) {
			t.Helper()
			if r := g.attest(&request{body: []any{[]byte("nonce"), bareMessage(message)}}); r.status != status {
				t.Errorf("%s: status %d, want %d", what, r.status, status)
			}
		}
		if g.screen(sent, true, false, false) == "" {
			t.Error("an anonymous client's request for another site was not refused")
		}
		expect("anonymous", sent, statusNotFound)
		g.screen(sent, true, true, false)
		expect("addressed to the client's own site", sent, statusNotFound)

		g.screen(sent, true, false, true)
		expect("altered", createListener("2"), statusNotFound)
		expect("extended", append(bytes.Clone(sent), createListener("2")...), statusNotFound)
		expect("genuine", sent, statusOK)
		expect("replayed", sent, statusNotFound)

		g.screen(sent, true, false, true)
		time.Sleep(recordLifetime + time.Second)
		expect("expired", sent, statusNotFound)
	})
}

// A recorded signature must not fit another question.
func TestStatementCoversNonceAndRequest(t *testing.T) {
	signed := statement([]byte("ab"), []byte("c"))
	for _, other := range [][2]string{{"xb", "c"}, {"ab", "x"}, {"a", "bc"}} {
		if bytes.Equal(signed, statement([]byte(other[0]), []byte(other[1]))) {
			t.Errorf("the statement for %q is the same", other)
		}
	}
}
