package router

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/amqp/frames"
)

// dial connects to a router's only listener, for the time of the test.
func dial(t *testing.T, r *Router) *net.TCPConn {
	t.Helper()
	c, err := net.Dial("tcp", r.Addrs()[0].String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(20 * time.Second))
	return c.(*net.TCPConn)
}

// greet connects to a router's only listener, begins with SASL and returns all that
// comes back for it: the header and the mechanisms, as they are on the wire.
func greet(t *testing.T, r *Router) string {
	t.Helper()
	c := dial(t, r)
	header := frames.ProtocolHeader(frames.ProtoSASL)
	c.Write(header[:])
	answer, _ := io.ReadAll(io.LimitReader(c, int64(len(header))))
	c.CloseWrite() // only now, because the router need not answer a peer that has left
	rest, _ := io.ReadAll(c)
	return string(answer) + string(rest)
}

// requireEncryption: whoever comes in clear text is not spoken to.
func TestRequireEncryption(t *testing.T) {
	c := load(t, "listener {\nhost: 127.0.0.1\nport: 0\n}\n")
	if answer := greet(t, startWith(t, c)); !strings.HasPrefix(answer, "AMQP\x03") {
		t.Errorf("without it the answer is %q", answer)
	}
	c.Listeners[0].RequireEncrypted = true
	if answer := greet(t, startWith(t, c)); answer != "" {
		t.Errorf("the answer is %q", answer)
	}
}

// authenticatePeer: nobody comes in without proving who they are.
func TestAuthenticatePeerOffersNoAnonymous(t *testing.T) {
	users := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(users, []byte("a:{plain}b\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for authenticate, anonymous := range map[string]bool{"no": true, "yes": false} {
		r := start(t, "listener {\nhost: 127.0.0.1\nport: 0\nsaslUsersFile: "+users+"\nauthenticatePeer: "+authenticate+"\n}\n")
		if answer := greet(t, r); !strings.Contains(answer, "PLAIN") || strings.Contains(answer, "ANONYMOUS") != anonymous {
			t.Errorf("authenticatePeer: %s offers %q", authenticate, answer)
		}
	}
}
