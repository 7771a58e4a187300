package identity

import (
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
	"sluice/router/control/oauth/oauthtest"
	"sluice/tests/harness"
)

// The limit is the processor that client and router share. Tokens are those of 100 users who come again
// and again, or new ones each time.
func BenchmarkLogin(b *testing.B) {
	issuer := oauthtest.New("")
	server := httptest.NewUnstartedServer(issuer)
	issuer.URL = "http://" + server.Listener.Addr().String()
	server.Start()
	defer server.Close()
	r := harness.Start(b, fmt.Sprintf("oauthProvider {\n name: idp\n issuer: %s\n audiences: %s\n}\nlistener {\n host: 127.0.0.1\n port: 0\n authenticatePeer: yes\n oauthProvider: idp\n}\n"+
		"log {\n module: DEFAULT\n enable: notice+\n}\n", issuer.URL, oauthtest.Audience))
	for _, c := range []struct {
		name  string
		users func(i int) int
	}{{"known", func(i int) int { return i % 100 }}, {"new", func(i int) int { return i }}} {
		b.Run(c.name, func(b *testing.B) {
			logins := make([][]byte, b.N)
			made := make(map[int][]byte)
			for i := range logins {
				user := c.users(i)
				if made[user] == nil {
					made[user] = amqptest.Wire(amqptest.Header(frames.ProtoSASL), amqptest.SASL(&frames.SASLInit{
						Mechanism: "XOAUTH2", InitialResponse: []byte("user=\x01auth=Bearer " + issuer.Token(fmt.Sprint(c.name, user), nil) + "\x01\x01"),
					}), amqptest.Header(frames.ProtoAMQP), amqptest.Open("c"), &frames.Close{})
				}
				logins[i] = made[user]
			}
			var next atomic.Int64
			b.SetParallelism(16)
			b.ResetTimer()
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					if err := login(r.Addr(), logins[next.Add(1)-1]); err != nil {
						b.Error(err)
						return
					}
				}
			})
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "logins/s")
		})
	}
}

// login sends all that a client has to say, and reads until the router has closed the connection.
func login(addr string, says []byte) error {
	c, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := c.Write(says); err != nil {
		return err
	}
	answer, err := io.ReadAll(c)
	if err == nil && len(answer) < 150 { // without an open
		err = fmt.Errorf("the answer is %q", answer)
	}
	return err
}
