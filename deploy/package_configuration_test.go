package deploy

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"testing"
)

// If the packaged configuration changed, an upgrade would replace an unedited copy, and stop to ask about an edited one.
func TestPackagedConfigurationIsUnchanged(t *testing.T) {
	const released = "38b4ba7a7434f9b03a145a8275bd5f9286544e9274fac6425df2877fb6997e01"
	conf, err := os.ReadFile("packages/sluice.conf")
	if err != nil {
		t.Fatal(err)
	}
	if fmt.Sprintf("%x", sha256.Sum256(conf)) != released {
		t.Error("packages/sluice.conf has changed; leave that file as it is, and change the router's defaults instead")
	}
}

// A package may be installed into an image, on another machine than the one that runs the router.
func TestInstallationEditsNoSetting(t *testing.T) {
	for _, name := range []string{"deb-postinstall", "rpm-postinstall"} {
		script, err := os.ReadFile("packages/scripts/" + name)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(script), "sluice.conf") {
			t.Errorf("%s touches the configuration; change the router's defaults instead", name)
		}
	}
}

// A router that was told to stop stays stopped, even if it has lost jobs.
func TestLostJobsDoNotRestartTheUnit(t *testing.T) {
	unit, err := os.ReadFile("sluice.service")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(unit), "\nRestartPreventExitStatus=4\n") {
		t.Error("systemd would restart the router after exit status 4")
	}
}
