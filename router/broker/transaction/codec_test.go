package transaction

import (
	"bytes"
	"testing"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

var requests = []struct {
	name, wire string
	want       Request
}{
	{"declare", "\x00\x53\x77\x00\x53\x31\x45", Request{}},
	{"declare with a null global-id", "\x00\x53\x77\x00\x53\x31\xc0\x02\x01\x40", Request{}},
	{"declare with a global-id", "\x00\x53\x77\x00\x53\x31\xc0\x04\x01\xa0\x01g", Request{Global: true}},
	{"symbolic descriptor", "\x00\x53\x77\x00\xa3\x11amqp:declare:list\x45", Request{}},
	{"commit behind a header", "\x00\x53\x70\x45\x00\x53\x77\x00\x53\x32\xc0\x05\x01\xa0\x02id", Request{Discharge: true, ID: "id"}},
	{"rollback", "\x00\x53\x77\x00\x53\x32\xc0\x06\x02\xa0\x02id\x41", Request{Discharge: true, ID: "id", Fail: true}},
}

func TestRequestsAreDecodedAndTheirPrefixesRefused(t *testing.T) {
	for _, c := range requests {
		if got, err := ParseRequest([]byte(c.wire)); err != nil || got != c.want {
			t.Errorf("%s: got %+v, %v; want %+v", c.name, got, err, c.want)
		}
		for n := range len(c.wire) {
			if got, err := ParseRequest([]byte(c.wire[:n])); err == nil {
				t.Errorf("%s: its first %d bytes are %+v", c.name, n, got)
			}
		}
	}
	for _, wire := range []string{"\x00\x53\x77\xa1\x01x", "\x00\x53\x77\x00\x53\x32\x45", "\x00\x53\x75\xa0\x00"} {
		if got, err := ParseRequest([]byte(wire)); err == nil {
			t.Errorf("%q is %+v", wire, got)
		}
	}
}

func FuzzRequest(f *testing.F) {
	for _, c := range requests {
		f.Add([]byte(c.wire))
	}
	f.Fuzz(func(t *testing.T, wire []byte) {
		r, err := ParseRequest(wire)
		if err != nil {
			return
		}
		r.Global = false
		if again, err := ParseRequest(r.Append(nil)); err != nil || again != r {
			t.Fatalf("%+v comes back as %+v, %v", r, again, err)
		}
	})
}

func TestStatesNameTheirTransaction(t *testing.T) {
	for _, want := range []messaging.DeliveryState{{}, messaging.Accepted, messaging.Modified(true, false, nil)} {
		id, got, err := ParseState(State("id", want))
		if err != nil || id != "id" || got.Kind != want.Kind || !bytes.Equal(got.Raw, want.Raw) {
			t.Errorf("%v: got %q, %v, %v", want, id, got, err)
		}
	}
	if id, _, err := ParseState(Declared("id")); err != nil || id != "id" {
		t.Errorf("declared: got %q, %v", id, err)
	}
	asString := State("id", messaging.Accepted)
	asString.Raw = bytes.Replace(asString.Raw, []byte("\xa0\x02id"), []byte("\xa1\x02id"), 1)
	if id, _, err := ParseState(asString); err != nil || id != "id" || !bytes.Contains(asString.Raw, []byte{0xa1}) {
		t.Errorf("a string: got %q, %v", id, err)
	}
	if _, _, err := ParseState(messaging.Accepted); err == nil {
		t.Error("accepted names a transaction")
	}
}

func FuzzState(f *testing.F) {
	f.Add(Declared("id").Raw)
	f.Add(State("", messaging.Accepted).Raw)
	f.Add(State("id", messaging.Modified(true, true, nil)).Raw)
	f.Fuzz(func(t *testing.T, wire []byte) {
		d := encoding.NewDecoder(wire)
		s, err := messaging.DecodeDeliveryState(&d)
		if err != nil {
			return
		}
		id, outcome, err := ParseState(s)
		if err != nil {
			return
		}
		if again, inner, err := ParseState(State(id, outcome)); err != nil || again != id || inner.Kind != outcome.Kind {
			t.Fatalf("%q, %v comes back as %q, %v, %v", id, outcome, again, inner, err)
		}
	})
}
