package deploy

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"testing"
)

// An upgrade would replace the packaged configuration if it changed, or stop to ask about it. The post-install scripts
// recognize it by its hash, and adapt it on a new installation only.
func TestPackagedConfigurationIsUnchanged(t *testing.T) {
	conf, err := os.ReadFile("packages/sluice.conf")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"deb-postinstall", "rpm-postinstall"} {
		script, err := os.ReadFile("packages/scripts/" + name)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(script), fmt.Sprintf("%x  /etc/sluice/sluice.conf", sha256.Sum256(conf))) {
			t.Errorf("%s does not recognize packages/sluice.conf; leave that file as it is, and edit new installations in the script", name)
		}
	}
}
