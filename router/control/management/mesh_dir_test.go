package management

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/amqp/encoding"
	"sluice/router/control/internal/meshdir"
	"sluice/router/control/logging"
)

func TestManagementCannotNameAMeshDir(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "mesh")
	orPanic(0, os.Mkdir(dir, 0o700))
	meshdir.Protect(dir)
	for _, access := range []string{"", "local", "any"} {
		d := NewDesk(fileRouter{access: access, logs: logging.Discard()})
		refused := func(q *request, name, value string) {
			q.body = encoding.Map{{Key: name, Value: value}}
			if r := d.answer(q); r.status != statusForbidden || !strings.Contains(r.text, "mesh directory") {
				t.Errorf("%s %s=%s: %d %s", q.typ, name, value, r.status, r.text)
			}
		}
		for entity, names := range map[string]string{
			"listener":   "httpRootDir httpRoot saslUsersFile trustedCertsFile",
			"connector":  "saslTokenFile",
			"sslProfile": "caCertFile certDb certFile privateKeyFile keyFile passwordFile uidNameMappingFile crlFile",
		} {
			for name := range strings.FieldsSeq(names) {
				for _, value := range []string{dir, dir + "/ca.key", " " + dir + "/ca.key", filepath.Dir(dir)} {
					refused(&request{operation: "CREATE", typ: entity}, name, value)
				}
			}
		}
		refused(&request{operation: "CREATE", typ: "sslProfile"}, "meshDir", dir)
		refused(&request{operation: "CREATE", typ: "sslProfile"}, "password", "file:"+dir+"/proxy-password")
		refused(&request{operation: "CREATE", typ: "connector"}, "saslPassword", "file: "+dir+"/proxy-password")
		refused(&request{operation: "UPDATE", typ: "log", identity: "log/AGENT", hasIdentity: true}, "outputFile", dir+"/sites.json")
	}
}
