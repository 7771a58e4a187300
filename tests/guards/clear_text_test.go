package guards

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"sluice/router"
	"sluice/router/control/config"
)

// A load balancer on this machine reports the peers' addresses, so that no test needs a network.
const acrossNetwork = "192.0.2.1"

// clearTextConfig has a listener on all interfaces with a users file, and without TLS.
func (r *rig) clearTextConfig(attributes string) *config.Config {
	text := fmt.Sprintf("router: {id: R, shutdownTimeoutSeconds: 0}\n"+
		"listener: {host: 0.0.0.0, port: 0, name: tested, http: %v, saslUsersFile: %q, proxyProtocolFrom: 127.0.0.1, %s}", r.ws, r.dir+"/users", attributes)
	c, problems := config.LoadText("router.yaml", text, config.Options{})
	must(r.T, problems.Err())
	return c
}

func startWithoutTLS(t *testing.T, c *credentials, overHTTP bool, attributes string) *rig {
	r := &rig{T: t, credentials: c, transport: transport{ws: overHTTP, proxy: true}}
	var err error
	r.running, err = router.Start(router.Options{Config: r.clearTextConfig(attributes)})
	must(t, err)
	t.Cleanup(func() { must(t, r.running.Close()) })
	return r
}

func TestClearText_PasswordsCrossANetworkOnlyByChoice(t *testing.T) {
	c := newCredentials(t)
	for attributes, allowed := range map[string]bool{
		"": false, "authenticatePeer: yes": false,
		"requireSsl: no": true, "saslMechanisms: PLAIN": true, "authenticatePeer: yes, allowInsecure: yes": true,
	} {
		for _, overHTTP := range []bool{false, true} {
			t.Run(fmt.Sprint(attributes, "/", overHTTP), func(t *testing.T) {
				r := startWithoutTLS(t, c, overHTTP, attributes)
				for from, want := range map[string]bool{acrossNetwork: allowed, "127.0.0.1": true, "127.0.0.6": true} {
					if got := r.connect(login{user: "alice", from: from}).until(begin) != nil; got != want {
						t.Errorf("PLAIN from %s: admitted %v, want %v", from, got, want)
					}
					if overHTTP {
						r.wantMetricsLogin(from, want)
					}
				}
			})
		}
	}
}

func (r *rig) wantMetricsLogin(from string, admitted bool) {
	r.Helper()
	response, err := r.httpClient(login{from: from}).Get("http://alice:pw@localhost/metrics")
	must(r.T, err)
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	must(r.T, err)
	refused := response.StatusCode == http.StatusForbidden && strings.Contains(string(body), "or requireSsl: no")
	if (admitted && response.StatusCode != http.StatusOK) || (!admitted && !refused) {
		r.Errorf("/metrics from %s: got %s, %.200s; want admitted %v", from, response.Status, body, admitted)
	}
}

func TestClearText_AReloadClosesSuchLogins(t *testing.T) {
	r := startWithoutTLS(t, newCredentials(t), false, "requireSsl: no")
	remote, local := r.connect(login{user: "alice", from: acrossNetwork}), r.connect(login{user: "alice"})
	remote.want(begin)
	local.want(begin)
	_, err := r.running.Reload(r.clearTextConfig(""))
	must(t, err)
	remote.want("the router now requires TLS")
	if !local.mayAttach() {
		t.Errorf("the local client is gone: %v", local.err)
	}
	if r.connect(login{user: "alice", from: acrossNetwork}).until(begin) != nil {
		t.Error("the reloaded listener still takes PLAIN")
	}
}
