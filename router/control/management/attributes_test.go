package management

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"maps"
	"math/big"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp/encoding"
	"sluice/router/control/config"
	"sluice/router/control/enroll"
	"sluice/router/control/schema"
)

// minimalEntities have what each type requires. The files are those of writeCredentials.
var minimalEntities = map[string]attributes{
	"router":            {"id": "A"},
	"sslProfile":        {"name": "e", "certFile": "a.pem", "privateKeyFile": "a.pem", "caCertFile": "a.pem"},
	"authServicePlugin": {"name": "e", "host": "localhost", "sslProfile": "other"},
	"oauthProvider":     {"name": "e", "issuer": "https://idp.invalid", "audiences": "a"},
	"listener":          {"name": "e", "host": "localhost", "sslProfile": "other", "saslMechanisms": "EXTERNAL", "role": "route-container"},
	"connector":         {"name": "e", "role": "route-container", "websocket": true, "tunnelSslProfile": "other"},
	"proxyProfile":      {"name": "e", "host": "localhost", "port": "3128", "username": "u"},
	"address":           {"name": "e", "prefix": "a"},
	"linkRoute":         {"name": "e", "prefix": "a", "direction": "in"},
	"autoLink":          {"name": "e", "address": "a", "direction": "in"},
	"exchange":          {"name": "e", "address": "a"},
	"binding":           {"name": "e", "exchangeName": "other", "nextHopAddress": "a"},
	"vhost":             {"hostname": "a"},
	"log":               {"module": "HTTP", "enable": "error+"},
}

// meshEntities replace minimalEntities for the attributes that need a meshDir.
var meshEntities = map[string]attributes{
	"meshDir":       {"name": "e"},
	"acceptEdges":   {"name": "e", "role": "inter-router", "sslProfile": "mesh", "saslMechanisms": "EXTERNAL"},
	"meshClients":   {"name": "e", "host": "localhost", "sslProfile": "mesh", "requireSsl": true},
	"discoverSites": {"name": "e", "role": "inter-router", "sslProfile": "mesh"},
}

// samples are values for the attributes that do not accept just any of their type.
var samples = attributes{
	"meshDir": "mesh", "name": "renamed", "port": "7", "role": "normal", "module": "SERVER", "enable": "debug+", "outputFile": "stdout", "policyDir": ".",
	"certFile": "b.pem", "privateKeyFile": "b.pem", "caCertFile": "b.pem", "crlFile": "b.pem", "uidNameMappingFile": "mapping",
	"ciphers": "ECDHE-RSA-AES256-GCM-SHA384", "protocols": "TLSv1.3", "uidFormat": "n", "passwordFile": "mapping", "saslUsersFile": "users",
	"saslMechanisms": "EXTERNAL PLAIN", "messageLoggingComponents": "to,subject", "proxyProtocolFrom": "127.0.0.1, ::1",
	"issuer": "https://x.invalid", "jwksUrl": "https://x.invalid", "traceCollector": "https://x.invalid", "algorithms": "RS256 ES256",
	"selector": "a = 1", "websocket": false, "websocketPath": "/a", "maxSessions": int64(7), "groups": map[string]any{"g": map[string]any{"users": "u"}},
}

func sampleOf(a *schema.Attribute, current any) any {
	if v, ok := samples[a.Name]; ok {
		return v
	}
	switch a.Type {
	case schema.Boolean:
		return defaultValue(a) == false
	case schema.Integer, schema.Bytes:
		n, _ := schema.ParseBytes(a.Default)
		if n > a.Max-2 {
			return n - 1
		}
		return max(n+2, a.Min)
	case schema.Enum:
		return a.Enum[slices.IndexFunc(a.Enum, func(s string) bool { return s != a.Default && s != current })]
	case schema.Map, schema.Properties:
		return map[string]any{"k": []any{"v", int64(1), true}}
	}
	return "sample"
}

// Each settable attribute means the same in a file and in CREATE, comes back from READ, and shows in a diff.
func TestEveryAttribute(t *testing.T) {
	t.Chdir(t.TempDir())
	writeCredentials(t)
	if err := enroll.Dir("mesh").Init("A", enroll.Address{Host: "a", Port: "1"}, time.Hour, nil); err != nil {
		t.Fatal(err)
	}
	for _, section := range schema.FileNames() {
		for _, a := range schema.ByFileName(section).Attributes {
			fixed := len(a.Enum) == 1 || a.Name == "name" && slices.Contains([]string{"router", "policy", "log"}, section)
			if a.Settable() && a.Support != schema.Never && !fixed {
				t.Run(section+"."+a.Name, func(t *testing.T) { testAttribute(t, section, a) })
			}
		}
	}
}

func testAttribute(t *testing.T, section string, a *schema.Attribute) {
	base := minimalEntities[section]
	if special, ok := meshEntities[a.Name]; ok {
		base = special
	}
	if a.Name == "retrySeconds" || a.Name == "deadLetterAddress" || a.Name == "acceptWhen" {
		base = attributes{"name": "e", "prefix": "a", "workQueue": true}
	}
	if section == "address" && (a.Name == "selector" || a.Name == "clientId") {
		base = attributes{"name": "e", "pattern": "$share/billing/events"}
	}
	if a.Name == "clientRecovery" {
		base = maps.Clone(base)
		base["role"] = "normal"
	}
	given := attributes{}
	maps.Copy(given, base)
	given[a.Name] = sampleOf(a, base[a.Name])
	delete(given, map[string]string{"pattern": "prefix", "authService": "host", "websocket": "tunnelSslProfile"}[a.Name]) // mutually exclusive
	name := cmp.Or(map[string]string{"passwordFile": "password", "authService": "host"}[a.Name], a.Name)
	want := config.AMQPValue(given[a.Name])
	if schema.ByFileName(section).Attribute(name).Hidden {
		want = nil
	}

	loaded := loadFile(t, section, given)
	changes := config.Changes(loadFile(t, section, base), loaded)
	isKey := slices.Contains([]string{"name", "prefix", "pattern", "hostname", "module", "selector", "clientId"}, name)
	if replaced := isKey && len(changes) == 2; !replaced && (len(changes) != 1 || !slices.Contains(changes[0].Attributes, name)) {
		t.Errorf("diff: %v", changes)
	}

	if a.Name == "tenant" { // which a router refuses without a policy
		loaded.Policy.Enabled = true
	}
	d := deskFor(t, loaded)
	k := d.byName[schema.ByFileName(section).Name]
	identity := k.list()[len(k.list())-1]
	if section == "log" {
		identity = fmt.Sprint("log/", given["module"])
	}
	read := m("operation", "READ", "type", k.name(), "identity", identity)
	_, text, fromFile := ask(t, d, read, nil)
	members, ok := fromFile.(encoding.Map)
	if !ok {
		t.Fatalf("READ: %s", text)
	}
	var got any
	for _, e := range members {
		if e.Key == name {
			got = e.Value
		}
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("READ: got %v, want %v", got, want)
	}

	request := m("operation", "CREATE", "type", k.name())
	if section == "log" {
		request = m("operation", "UPDATE", "type", k.name(), "identity", identity)
	} else if k.create == nil {
		return
	}
	d = deskFor(t, loadFile(t, "policy", attributes{"enableVhostPolicy": loaded.Policy.Enabled}))
	if status, text, _ := ask(t, d, request, config.AMQPValue(map[string]any(given))); status >= statusBadRequest {
		t.Fatalf("%s: %s", show(request), text)
	}
	if _, _, created := ask(t, d, read, nil); show(created) != show(fromFile) {
		t.Errorf("created: %s\nfrom the file: %s", show(created), show(fromFile))
	}
}

// loadFile loads an entity, after others named "sample" and "other" for it to refer to.
func loadFile(t *testing.T, section string, a attributes) *config.Config {
	var doc [][2]any
	if meshEntities[strings.TrimPrefix(path.Ext(t.Name()), ".")] != nil {
		doc = [][2]any{{"router", attributes{"mode": "interior"}}, {"sslProfile", attributes{"name": "mesh", "meshDir": "mesh"}}}
	}
	for _, target := range []string{"sslProfile", "proxyProfile", "authServicePlugin", "oauthProvider", "exchange"} {
		for _, name := range []string{"sample", "other"} {
			e := maps.Clone(minimalEntities[target])
			if e["name"] = name; target == "exchange" {
				e["address"] = "to-" + name
			}
			doc = append(doc, [2]any{target, e})
		}
	}
	if strings.HasSuffix(t.Name(), ".deadLetterAddress") {
		doc = append(doc, [2]any{"address", attributes{"prefix": "sample", "workQueue": true}})
	}
	if section == "vhost" {
		doc = append(doc, [2]any{"policy", attributes{"enableVhostPolicy": false}})
	}
	if a["saslPlugin"] != nil {
		delete(a, "saslMechanisms") // it cannot check EXTERNAL
	}
	if a != nil {
		doc = append(doc, [2]any{section, a})
	}
	c, problems := config.LoadText("a.json", string(orPanic(json.Marshal(doc))), config.Options{ID: "A"})
	if problems != nil {
		t.Fatalf("%v\n(does the attribute need an entry in samples?)", problems)
	}
	return c
}

// deskFor returns the desk of a router that runs c.
func deskFor(t *testing.T, c *config.Config) *Desk {
	f := newFake(t)
	f.self, f.listeners, f.connectors, f.profiles, f.services = c.Router, c.Listeners, c.Connectors, c.SSLProfiles, c.AuthServices
	f.proxies = c.ProxyProfiles
	f.loadPolicy(t, c)
	for _, p := range c.Providers {
		f.providers = append(f.providers, Provider{Spec: p.Spec})
	}
	for _, x := range c.Exchanges {
		_, _ = f.Create("exchange", x)
	}
	for _, b := range c.Bindings {
		_, _ = f.Create("binding", b)
	}
	for _, a := range c.Addresses {
		orPanic(f.CreateAddress(a))
	}
	for _, l := range c.LinkRoutes {
		orPanic(f.CreateLinkRoute(l))
	}
	for _, l := range c.AutoLinks {
		_, _ = f.Create("autoLink", l)
	}
	for _, l := range c.Logs {
		orPanic(0, f.logs.Set(l.Setting))
	}
	return NewDesk(f)
}

func writeCredentials(t *testing.T) {
	key := orPanic(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	ca := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), SubjectKeyId: []byte{1},
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign}
	crl := &x509.RevocationList{Number: big.NewInt(1), NextUpdate: ca.NotAfter}
	bundle := slices.Concat(
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: orPanic(x509.CreateCertificate(rand.Reader, ca, ca, key.Public(), key))}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: orPanic(x509.MarshalPKCS8PrivateKey(key))}),
		pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: orPanic(x509.CreateRevocationList(rand.Reader, crl, ca, key))}),
	)
	for name, data := range map[string][]byte{"a.pem": bundle, "b.pem": bundle, "mapping": []byte("{}"), "users": nil} {
		if err := os.WriteFile(name, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func orPanic[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
