package deploy

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/router/control/config"
)

// Every example, and the configuration that packages install, loads without a mistake or a warning.
func TestExamples(t *testing.T) {
	etc := t.TempDir()
	install(t, etc)
	files, err := filepath.Glob("examples/*.*") // the recipes in its directories have their own tests
	files = slices.DeleteFunc(files, func(file string) bool { return filepath.Ext(file) == ".md" })
	files = append(files, "packages/sluice.conf")
	if err != nil || len(files) < 6 {
		t.Fatalf("%d examples, %v", len(files), err)
	}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		text := strings.ReplaceAll(string(data), "/etc/sluice", etc)
		c, problems := config.LoadText(file, text, config.Options{})
		if len(problems) > 0 {
			t.Errorf("%v", problems)
			continue
		}
		if len(c.Warnings) > 0 {
			t.Errorf("%v", c.Warnings)
		}
	}
}

// install makes the files that the examples name.
func install(t *testing.T, etc string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Now(), NotAfter: time.Now().Add(time.Hour)}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	certPEM := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})
	for name, data := range map[string][]byte{
		"tls/ca.pem": certPEM, "tls/server.pem": certPEM,
		"tls/server.key":  pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}),
		"users":           []byte("alice:{plain}secret\n"),
		"broker.password": []byte("secret\n"),
		"proxy.password":  []byte("secret\n"),
	} {
		path := filepath.Join(etc, name)
		os.MkdirAll(filepath.Dir(path), 0o700)
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// The unit checks and runs with the same file, and gives a shutdown more time
// than the router takes by default.
func TestUnit(t *testing.T) {
	data, err := os.ReadFile("sluice.service")
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"ExecStart=/usr/bin/sluice run -c /etc/sluice/sluice.conf",
		"ExecReload=/usr/bin/sluice check /etc/sluice/sluice.conf",
		"TimeoutStopSec=20",
	} {
		if !strings.Contains(string(data), "\n"+line+"\n") {
			t.Errorf("the unit lacks %s", line)
		}
	}
	if strings.Contains(string(data), "\nProcSubset=pid") {
		t.Error("ProcSubset=pid hides somaxconn, so Go listens with a backlog of 128")
	}
	if d := config.Default("h").Router.ShutdownTimeout; d >= 20*time.Second {
		t.Errorf("shutdownTimeoutSeconds is %v", d)
	}
}

// No test builds the Dockerfile. Its image must have the same place for stored jobs as that of "make packages".
func TestDockerfileVolume(t *testing.T) {
	data, err := os.ReadFile("Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(data), "\nENV SLUICE_VOLUME=/var/lib/sluice\n") {
		t.Error("the image would not use a volume at /var/lib/sluice")
	}
	if strings.Contains(string(data), "\nVOLUME") {
		t.Error("the image would store jobs on an anonymous volume")
	}
}

// The guide's "kubectl exec POD -- sluice" needs the program on the image's PATH.
func TestDockerfilePath(t *testing.T) {
	data, err := os.ReadFile("Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(`(?s)\nCOPY --from=build /sluice (\S+).*\nENV PATH=(\S+)`).FindStringSubmatch(string(data))
	if found == nil || !slices.Contains(strings.Split(found[2], ":"), path.Dir(found[1])) {
		t.Errorf("the program is not on the PATH: %q", found)
	}
}
