package interop

import (
	"regexp"
	"strings"
	"testing"

	"sluice/tests/harness"
)

// meshClients are the programs around the examples of clients.md#logging-in-with-a-certificate.
var meshClients = map[string]string{
	"python": `from proton import SSLDomain
from proton.utils import BlockingConnection
EXAMPLE
connection.create_receiver("orders")
connection.close()
`,
	"go": `package main

import ("context"; "crypto/tls"; "crypto/x509"; "os"; "github.com/Azure/go-amqp")

func main() {
ctx := context.Background()
EXAMPLE
if err != nil { panic(err) }
conn.Close()
}
`,
}

// Proton and go-amqp use the files of "sluice mesh" as they are, and verify the site's name or address.
func TestMeshClients(t *testing.T) {
	site := harness.StartClientSite(t)
	run := func(t *testing.T, language, dir, example string) {
		cmd := programs[language](t, strings.Replace(meshClients[language], "EXAMPLE", example, 1))
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	t.Run("go", func(t *testing.T) { run(t, "go", site.Home, site.Example("go", "localhost")) })
	for _, host := range []string{"localhost", "127.0.0.1"} {
		t.Run("proton at "+host, func(t *testing.T) { run(t, "python", site.Home, site.Example("python", host)) })
	}
	t.Run("proton with a password", func(t *testing.T) {
		example := regexp.MustCompile(`tls.set_credentials.*`).ReplaceAllString(site.Example("python", "localhost"), "")
		run(t, "python", site.Password, strings.Replace(example, `allowed_mechs="EXTERNAL"`, `user="alice", password="secret"`, 1))
		site.WaitLog("tls=true user=alice", 1)
	})
}
