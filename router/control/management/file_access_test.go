package management

import (
	"strings"
	"testing"

	"sluice/amqp/encoding"
	"sluice/buffers"
	"sluice/router/control/config"
	"sluice/router/control/logging"
)

// fileRouter panics if a request gets as far as creating something.
type fileRouter struct {
	Router
	access string
	logs   *logging.Logs
}

func (r fileRouter) Self() config.Router   { return config.Router{ManagementFileAccess: r.access} }
func (r fileRouter) Logs() *logging.Logs   { return r.logs }
func (r fileRouter) LogsChanged()          {}
func (r fileRouter) Memory() *buffers.Pool { return nil }

func TestRemoteCreateCannotNameFiles(t *testing.T) {
	d := NewDesk(fileRouter{})
	for entity, names := range map[string]string{
		"listener":   "httpRootDir httpRoot saslUsersFile trustedCertsFile",
		"connector":  "saslPassword saslTokenFile",
		"sslProfile": "caCertFile certDb certFile privateKeyFile keyFile password passwordFile uidNameMappingFile displayNameFile crlFile",
	} {
		for name := range strings.FieldsSeq(names) {
			for _, value := range []string{"file:x", "env:X", "\u00a0file:x"} {
				r := d.answer(&request{remote: true, operation: "CREATE", typ: entity, body: encoding.Map{{Key: name, Value: value}}})
				if r.status != statusForbidden || !strings.Contains(r.text, "managementFileAccess: any") {
					t.Errorf("%s %s=%s: %d %s", entity, name, value, r.status, r.text)
				}
			}
		}
	}
}

func TestFileAccessToLogs(t *testing.T) {
	dir, logs := t.TempDir(), logging.Discard()
	for _, c := range []struct {
		access, output string
		remote         bool
		want           int32
	}{
		{"local", dir + "/a", true, statusForbidden},
		{"none", dir + "/a", false, statusForbidden},
		{"local", dir + "/a", false, statusOK},
		{"local", dir + "/a", true, statusOK}, // unchanged
		{"any", dir + "/b", true, statusOK},
		{"none", "stderr", true, statusOK},
	} {
		r := NewDesk(fileRouter{access: c.access, logs: logs}).answer(&request{
			remote: c.remote, operation: "UPDATE", typ: "log", identity: "log/AGENT", hasIdentity: true, body: encoding.Map{{Key: "outputFile", Value: c.output}},
		})
		if r.status != c.want {
			t.Errorf("%+v: %d %s", c, r.status, r.text)
		}
	}
}

// A streamed request is not recorded as local, wherever it comes from.
func TestLargeRequestIsNotCalledRemote(t *testing.T) {
	d := &Desk{router: fileRouter{access: "local"}}
	for size, want := range map[int]string{100: "a remote client", 200_000: "send a smaller request"} {
		if err := d.mayNameFiles(&request{remote: true, size: size}, "outputFile"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%d bytes: got %v, want %q", size, err, want)
		}
	}
}
