package migrate

import (
	"os"
	"path/filepath"
	"testing"
)

func TestPolicyDirWithoutPolicies(t *testing.T) {
	for _, other := range []string{"", "README"} {
		dir := t.TempDir()
		policies := t.TempDir()
		if other != "" {
			write(t, filepath.Join(policies, other), "text")
		}
		old, to := filepath.Join(dir, "qdrouterd.conf"), filepath.Join(dir, "new")
		write(t, old, "policy {\n  enableVhostPolicy: yes\n  policyDir: "+policies+"\n}\nvhost {\n  hostname: a\n}\n")
		p, err := New(old, to)
		if err == nil {
			err = p.Write() // which loads the result
		}
		if err != nil {
			t.Fatal(err)
		}
		if entries, err := os.ReadDir(filepath.Join(to, "policy")); err != nil || len(entries) > 0 {
			t.Errorf("the new policyDir: %v, %v", entries, err)
		}
	}
}
