package console

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"sluice/deploy"
	"sluice/tests/harness"
	"sluice/tests/harness/browser"
	"sluice/tests/harness/rig"
)

// browserListing returns the code block of a language in the guide's section on browsers.
func browserListing(t *testing.T, language string) string {
	t.Helper()
	_, section, _ := strings.Cut(deploy.Guide("clients"), "\n## Browsers\n")
	section, _, _ = strings.Cut(section, "\n## ")
	_, text, _ := strings.Cut(section, "```"+language+"\n")
	text, _, found := strings.Cut(text, "```")
	if !found {
		t.Fatalf("clients.md has no %s block under Browsers", language)
	}
	return text
}

// The guide's page, configuration and commands work together. Only their hosts and ports are replaced.
func TestGuideBrowserExample(t *testing.T) {
	bundle := filepath.Join(harness.Root(), "tests/interop/rhea/node_modules/rhea/dist/rhea.min.js")
	if _, err := os.Stat(bundle); err != nil {
		harness.Missing(t, "rhea")
	}
	routerAddr := fmt.Sprint("127.0.0.1:", harness.FreePort(t))
	html := strings.ReplaceAll(browserListing(t, "html"), "router.example.com:8443", routerAddr)
	files := http.NewServeMux()
	files.HandleFunc("/rhea.min.js", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, bundle) })
	files.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, html) })
	site := httptest.NewTLSServer(files)
	t.Cleanup(site.Close)

	// The router shares the site's certificate.
	key, err := x509.MarshalPKCS8PrivateKey(site.TLS.Certificates[0].PrivateKey)
	rig.Must(t, err)
	_, port, _ := strings.Cut(routerAddr, ":")
	// On loopback, a listener has to ask for the login and the TLS that any other listener requires by default.
	const loopback = "127.0.0.1\n    authenticatePeer: true\n    requireSsl: true"
	local := strings.NewReplacer("0.0.0.0", loopback, "5672", "0", "8443", port, "https://app.example.com", site.URL)
	dir := t.TempDir()
	for name, content := range map[string][]byte{
		"server.pem":   pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: site.Certificate().Raw}),
		"server.key":   pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
		"browser.yaml": []byte(local.Replace(browserListing(t, "yaml"))),
	} {
		rig.Must(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	commands := strings.Split(strings.TrimSpace(browserListing(t, "sh")), "\n")
	if len(commands) != 3 {
		t.Fatalf("the commands are %q, want users add, run and send", commands)
	}
	run := func(line string, more ...string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), harness.Path(t), append(strings.Fields(line)[1:], more...)...)
		cmd.Dir = dir
		cmd.Stdin = strings.NewReader("secret\n")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
	}
	start := func() *harness.Binary {
		return harness.Start(t, "router {\n id: test\n}\n", harness.Dir(dir), harness.Args(strings.Fields(commands[1])[2:]...))
	}
	run(commands[0])
	router := start()

	b := browser.Open(t, "about:blank")
	b.IgnoreCertificateErrors()
	subscribe := func(password string) {
		b.Visit(site.URL)
		b.Do(chromedp.SetValue("input[name=user]", "alice"), chromedp.SetValue("input[name=password]", password))
		b.Click("Subscribe")
	}
	subscribe("wrong")
	b.WaitFor("Failed to authenticate")
	subscribe("secret")
	b.WaitFor("subscribed")
	run(commands[2], "--url", router.URL())
	b.WaitFor("subscribed\nhello")

	router.Stop()
	router = start()
	b.WaitFor("hello\nsubscribed")
	run(commands[2], "--url", router.URL())
	b.WaitFor("hello\nsubscribed\nhello")
}
