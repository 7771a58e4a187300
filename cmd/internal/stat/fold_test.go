package stat

import (
	"fmt"
	"strings"
	"testing"
)

func TestManyMembersHideNoEffect(t *testing.T) {
	all := []map[string]any{{"kind": "given-up-jobs", "address": "q", "heading": "given up jobs", "rank": int32(2), "text": "7 jobs were given up"}}
	for i := range maxParts + 2 {
		all = append(all, map[string]any{"kind": "stuck-receiver", "address": "q", "heading": "stuck receiver", "rank": int32(1), "text": fmt.Sprint("worker ", i)})
	}
	a := sluice()
	a.Tables["problem"] = rows(all...)
	got := shownBy(t, Options{View: Problems}, a)
	if strings.Count(got, "WARNING") != 1 || !strings.Contains(got, "7 jobs were given up") || !strings.Contains(got, "And 2 more") {
		t.Error(got)
	}
}
