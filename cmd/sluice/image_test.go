package main

import (
	"strings"
	"testing"
)

func TestImageArguments(t *testing.T) {
	const everywhere = "run --listen=0.0.0.0:5672 --http=0.0.0.0:8672"
	for _, c := range []struct{ typed, variable, want string }{
		{"--allow-insecure", "", everywhere + " --allow-insecure"},
		{"run --id a --allow-insecure", "", everywhere + " --id a --allow-insecure"},
		{"", "true", everywhere},
		{"--allow-insecure --http none", "", "run --listen=0.0.0.0:5672 --allow-insecure --http none"},
		{"--allow-insecure --listen=:5000", "", "run --allow-insecure --listen=:5000"},
		{"-c a.conf", "true", "run -c a.conf"},
		{"--id a --config=a.conf --allow-insecure", "", "run --id a --config=a.conf --allow-insecure"},
		{"run -c=a.conf", "", "run -c=a.conf"},
		{"run", "", "run"},
		{"mesh init a --allow-insecure", "", "mesh init a --allow-insecure"},
		{"--help", "", "--help"},
		{"--version", "true", "--version"},
	} {
		t.Setenv("SLUICE_ALLOW_INSECURE", c.variable)
		args, err := expandEntrypoint(strings.Fields("sluice entrypoint " + c.typed))
		if got := strings.Join(args, " "); err != nil || got != "sluice "+c.want {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}

func TestImageWithoutAChoiceNamesBothWays(t *testing.T) {
	t.Setenv("SLUICE_ALLOW_INSECURE", "")
	for _, typed := range []string{"", "--id config"} {
		var out, errs strings.Builder
		status := sluice(strings.Fields("sluice entrypoint "+typed), &out, &errs)
		if text := errs.String(); status != 2 || !strings.Contains(text, "IMAGE -c /etc/sluice/sluice.conf\n") || !strings.Contains(text, "IMAGE --allow-insecure\n") {
			t.Errorf("%q: status %d\n%s", typed, status, text)
		}
	}
}
