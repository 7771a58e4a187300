package enroll

import (
	"context"
	"crypto/tls"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/amqptest"
	"sluice/router/listen"
)

// A fakeServer is a network on which every address leads to one TLS server.
type fakeServer struct {
	listen.Sockets
	chain [][]byte // for siteKey
	serve func(listen.Peer)
}

func (s fakeServer) Dial(context.Context, string, string) (net.Conn, error) {
	here, there := amqptest.NewPipe(1 << 20)
	go func() {
		c := tls.Server(there, &tls.Config{Certificates: []tls.Certificate{{Certificate: s.chain, PrivateKey: siteKey}}, NextProtos: []string{protoEnroll}})
		defer func() { _ = c.Close() }()
		if c.Handshake() == nil {
			s.serve(listen.Peer{Conn: c, TLS: new(c.ConnectionState())})
		}
	}()
	return here, nil
}

// relayingRome adds the interior site "rome" to a mesh. The server has rome's certificate, and gives the CA's genuine answers.
func relayingRome(t *testing.T, d Dir) fakeServer {
	der := must(submit(d, invite(d, "rome", Interior), siteKey))
	m := newCAMember(t, d)
	return fakeServer{chain: [][]byte{der, must(d.readCert(CAFile)).Raw}, serve: func(p listen.Peer) { m.Serve(t.Context(), p) }}
}

func invite(d Dir, name, role string) Token {
	return must(d.Invite(name, role, addr("rome:1"), time.Now().Add(time.Hour)))
}

// A revoked site's certificate still verifies against the pinned CA, so only the CRL in the response can expose the site.
func TestJoinRefusesRevokedServer(t *testing.T) {
	for name, c := range map[string]struct {
		change func(Dir)
		want   string
	}{
		"member":  {func(Dir) {}, ""},
		"revoked": {func(d Dir) { check(d.Revoke("rome")) }, "no longer belongs to the mesh"},
		"revoked, and its name reused": {func(d Dir) {
			check(d.Revoke("rome"))
			must(submit(d, invite(d, "rome", Interior), otherKey))
		}, "no longer belongs to the mesh"},
	} {
		synctest.Test(t, func(t *testing.T) {
			d, client, site := newMesh(t), Dir(t.TempDir()), Dir(t.TempDir())
			o := JoinOptions{Sockets: relayingRome(t, d), Config: func(Site, string) []byte { return []byte("conf") }}
			c.change(d)
			status, err := client.JoinClient(t.Context(), invite(d, "app", Client), o)
			wantError(t, name+", client", err, c.want)
			_, err = site.Join(t.Context(), invite(d, "shop", Edge), o)
			wantError(t, name+", site", err, c.want)
			stored := c.want == ""
			wantSame(t, []bool{client.Has(ClientCertFile), client.Has(CAFile), site.Has(CertFile), site.Has(CAFile)}, []bool{stored, stored, stored, stored})
			if stored {
				wantSame(t, status, ClientStatus{Name: "app", Expires: time.Now().Add(time.Hour), NewCertificate: true, NewCA: true})
			}
		})
	}
}

func TestRenewClientChecksTheAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, client := newMesh(t), Dir(t.TempDir())
		server := relayingRome(t, d)
		_, earlier, err := d.readTrust()
		check(err)
		must(client.JoinClient(t.Context(), invite(d, "app", Client), JoinOptions{Sockets: server}))
		_, latest, err := d.readTrust()
		check(err)
		cert := must(client.readCert(ClientCertFile)).Raw
		for want, answer := range map[string]message{
			"":                                {Certificate: cert, CRL: latest.Raw},
			"it is older than the last one":   {Certificate: cert, CRL: earlier.Raw},
			"not signed by the mesh's CA":     {Certificate: cert, CRL: listOf().Raw},
			"too old to renew clients":        {Certificate: cert},
			"a certificate for another site":  {Certificate: server.chain[0], CRL: latest.Raw},
			"does not know this client's key": {Refusal: errUnknownSite},
		} {
			server.serve = func(p listen.Peer) {
				check(read(p.Conn, new(request), maxRequest, time.Second))
				check(write(p.Conn, answer))
			}
			_, err := client.RenewClient(t.Context(), JoinOptions{Sockets: server})
			wantError(t, "renewal", err, want)
			synctest.Wait()
		}
		check(os.WriteFile(client.Path(clientFile), []byte(`{"version": 1}`), fileMode))
		_, err = client.RenewClient(t.Context(), JoinOptions{Sockets: server})
		wantError(t, "without an address", err, "via is missing")
	})
}

// A search gives up at a final answer or at the limit on hops, and reports the hops that dead ends have used.
func TestSearchAlongConnectors(t *testing.T) {
	for _, c := range []struct {
		hops         uint
		answer, want message
		asked        int
		err          string
	}{
		{0, message{Certificate: []byte("c")}, message{Certificate: []byte("c")}, 1, ""},
		{0, message{Refusal: errRevoked}, message{Refusal: errRevoked}, 1, "revoked"},
		{0, message{Refusal: errNoCA, Hops: 5}, message{Hops: 6}, 2, "cannot be reached"},
		{0, message{Refusal: errBusy}, message{Hops: 2}, 2, "busy"},
		{15, message{Refusal: errNoCA}, message{Hops: 16}, 1, "cannot be reached"},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, asked := memberOf(listOf(numberedSites(2)...), currentCA.issue("rome", Interior, siteKey)), 0
			server := fakeServer{chain: [][]byte{m.cert.Load().Raw}, serve: func(p listen.Peer) {
				var q request
				check(read(p.Conn, &q, maxRequest, time.Second))
				wantSame(t, q.Relays, []string{"rome"})
				asked++
				check(write(p.Conn, c.answer))
			}}
			m.routes = map[*Route]string{}
			for _, site := range []string{"s0", "s1", ""} {
				m.setRoute(&Route{Dialer: func() (listen.Dialer, string) {
					return listen.Dialer{Sockets: server, TLS: &tls.Config{InsecureSkipVerify: true}}, "site:1"
				}}, site)
			}
			wantSame(t, len(m.allRoutes()), 3)
			q := &request{Hops: c.hops}
			q.csr, _, _ = parseCSR(must(newCSR(otherKey, "shop", Address{})))
			got, err := m.search(t.Context(), q)
			synctest.Wait()
			wantError(t, "search", err, c.err)
			wantSame(t, got, c.want)
			wantSame(t, asked, c.asked)
		})
	}
}
