package auth

import "testing"

// A file that counts as truncated does not end the connections of the users that it lacks.
func TestWhichUsersFilesCountAsTruncated(t *testing.T) {
	before := map[string]*user{"ann": {proof: "abcdef"}}
	for name, c := range map[string]struct {
		data    string
		missing []string
		unknown bool
		want    bool
	}{
		"last user deleted":       {"", []string{"ann"}, false, false},
		"two users gone":          {"", []string{"ann", "bob"}, false, true},
		"unknown users gone":      {"", nil, true, true},
		"ends inside a hash":      {"ann:abc", nil, false, true},
		"lacks the final newline": {"ann:abcdef", nil, false, false},
		"new password":            {"ann:xyz", nil, false, false},
		"new user":                {"bob:abc", nil, false, false},
	} {
		r := removals{missing: map[string]bool{}, unknown: c.unknown}
		for _, user := range c.missing {
			r.missing[user] = true
		}
		last, proof, _ := splitLine(c.data)
		if r.isTruncated(before, map[string]*user{last: {proof: proof}}, []byte(c.data)) != c.want {
			t.Errorf("%s: got %t", name, !c.want)
		}
	}
}
