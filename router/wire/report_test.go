package wire

import (
	"bytes"
	"testing"

	"sluice/amqp/messaging"
)

var sampleReport = Report{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 1 << 40, 13, 14}

func reportOf(t testing.TB, body any) []byte {
	t.Helper()
	b, err := (&messaging.Message{Body: body}).Append(nil)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestDecodeReport(t *testing.T) {
	var fields []any
	for _, n := range []uint64{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 1 << 40, 13, 14} {
		fields = append(fields, n)
	}
	for name, c := range map[string]struct {
		message []byte
		ok      bool
	}{
		"this release":      {sampleReport.Append(nil), true},
		"by the format":     {reportOf(t, fields), true},
		"a later release":   {reportOf(t, append(fields[:14:14], "more")), true},
		"a plain heartbeat": {reportOf(t, int32(7)), false},
		"too few fields":    {reportOf(t, fields[:13]), false},
		"a wrong type":      {reportOf(t, append(fields[:13:13], "14")), false},
	} {
		got, ok := DecodeReport(c.message)
		if ok != c.ok || (ok && got != sampleReport) {
			t.Errorf("%s: got %+v, %v", name, got, ok)
		}
	}
	whole := sampleReport.Append(nil)
	for n := range whole {
		if _, ok := DecodeReport(whole[:n]); ok {
			t.Errorf("the first %d bytes are a report", n)
		}
	}
}

func FuzzDecodeReport(f *testing.F) {
	f.Add(sampleReport.Append(nil))
	f.Add(new(Report).Append(nil))
	f.Add(reportOf(f, int32(7)))
	f.Fuzz(func(t *testing.T, message []byte) {
		before := bytes.Clone(message)
		r, ok := DecodeReport(message)
		if !bytes.Equal(before, message) || (!ok && r != Report{}) {
			t.Fatalf("got %+v, %v", r, ok)
		}
		if again, ok := DecodeReport(r.Append(nil)); !ok || again != r {
			t.Fatalf("%+v has become %+v", r, again)
		}
	})
}
