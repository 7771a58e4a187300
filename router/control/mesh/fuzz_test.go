package mesh

import (
	"bytes"
	"reflect"
	"slices"
	"testing"
)

// What was decoded can be encoded and then decodes to the same, and encodes to the same bytes again.
func FuzzDecode(f *testing.F) {
	for _, c := range captured {
		seen := map[Opcode]bool{}
		for _, b := range controlMessages(f, c.name) {
			if m, err := Decode(b); err == nil && m.Body != nil && !seen[m.Body.Opcode()] {
				seen[m.Body.Opcode()] = true
				f.Add(b)
			}
		}
	}
	f.Add(controlMessages(f, "skrouterd-pair.SA-to-SB.bin")[0])
	fields := inquiryFields{"B", 1, version{2, 3}}
	f.Add(NewMessage("B", routerAddress("A", mobileEndpoint), &cfr{fields, "jobs", "M0jobs"}).Append(nil))
	f.Add(NewMessage("B", routerAddress("A", mobileEndpoint), &cfm{fields, 1, surveyBusy}).Append(nil))
	f.Add(compactDelta(2).Append(nil))
	f.Add(compactDelta(40).Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if Size(b) < 0 || DecodedSize(b) < 0 {
			t.Fatalf("the sizes are %d and %d", Size(b), DecodedSize(b))
		}
		m, err := Decode(b)
		if err != nil {
			return
		}
		spare, _ := Decode(slices.Grow(slices.Clone(b), 64))
		if reused := spare.Reuse(); reused != nil && !bytes.Equal(reused, m.Append(nil)) {
			t.Fatalf("passed on without a copy, it is %x", reused)
		}
		passed, err := Decode(m.Append(nil))
		if err != nil {
			t.Fatalf("passed on, it is unreadable: %v", err)
		}
		if passed.To != m.To || passed.Ingress != m.Ingress || len(passed.Trace) != len(m.Trace) || !reflect.DeepEqual(passed.Body, m.Body) {
			t.Fatalf("passed on, it changed:\n%+v\n%+v", m, passed)
		}
		if m.Body == nil {
			if m.Problem == nil {
				t.Fatal("neither understood nor a problem")
			}
			return
		}
		first := composed(m).Append(nil)
		again, err := Decode(first)
		if err != nil || again.Problem != nil {
			t.Fatalf("composed, it is unreadable: %v, %v", err, again.Problem)
		}
		if !reflect.DeepEqual(again.Body, m.Body) {
			t.Fatalf("\n%+v became\n%+v", m.Body, again.Body)
		}
		if second := composed(again).Append(nil); !bytes.Equal(first, second) {
			t.Fatalf("\n%x became\n%x", first, second)
		}
	})
}
