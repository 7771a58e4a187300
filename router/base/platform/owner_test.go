package platform

import (
	"strings"
	"testing"
)

func TestFolderOwners(t *testing.T) {
	const ann, bob = "S-1-5-21-1-2-3-1001", "S-1-5-21-1-2-3-1500"
	for name, c := range map[string]struct {
		user, parent, site string // the SIDs of the process and of two owners
		refused            string
	}{
		"own folders":                {ann, ann, ann, ""},
		"created by an installation": {serviceSID, administratorsSID, administratorsSID, ""},
		"created by the service":     {ann, systemSID, serviceSID, ""},
		"built-in administrators":    {ann, "S-1-5-21-1-2-3-500", "S-1-5-21-4-5-6-512", ""},
		"FAT":                        {ann, everyoneSID, "", ""},
		"another user's site":        {ann, administratorsSID, bob, `C:\sluice\site belongs to user ` + bob},
		"another user's parent":      {ann, bob, ann, `C:\sluice belongs to user ` + bob},
		"a user's, for the service":  {serviceSID, administratorsSID, ann, `C:\sluice\site belongs to user ` + ann},
		"the group Users":            {ann, "S-1-5-32-545", ann, `C:\sluice belongs`},
		"another service":            {ann, "S-1-5-80-1-2-3-4-500", ann, `C:\sluice belongs`},
	} {
		folders := []ownedFolder{{`C:\sluice\site`, c.site}, {`C:\sluice`, c.parent}, {`C:\`, installerSID}}
		err := checkFolderOwners(folders, c.user, func(sid string) string { return "user " + sid })
		if (err == nil) != (c.refused == "") || (err != nil && !strings.Contains(err.Error(), c.refused)) {
			t.Errorf("%s: got %v, want %q", name, err, c.refused)
		}
	}
}
