package mesh

import (
	"errors"
	"slices"
	"testing"

	"sluice/amqp/encoding"
)

func TestRareEncodingsOfControlMessages(t *testing.T) {
	if err := new(Message).decodeAnnotations([]byte("\x00\x53\x72\x40")); err != nil {
		t.Errorf("null annotations: %v", err)
	}
	var m Message
	if err := m.decodeAnnotations([]byte("\x00\x53\x72\xc1\x1a\x04\xa3\x01k\x41\xa3\x10x-opt-qd.ingress\xa1\x01A")); err != nil || m.Ingress != "A" {
		t.Errorf("an unknown annotation: got the ingress %q, %v", m.Ingress, err)
	}
	d := encoding.NewDecoder([]byte("\xb3\x00\x00\x00\x01A"))
	if got, err := borrowedText(&d); got != "A" || err != nil {
		t.Errorf("sym32: got %q, %v", got, err)
	}
	d = encoding.NewDecoder([]byte{0xc0, 5, 2, 0x54, TreatmentStandIn, 0x54, TreatmentStandIn + 1})
	if got, err := hints(&d); !slices.Equal(got, []int{TreatmentStandIn, TreatmentUnavailable}) || err != nil {
		t.Errorf("an unknown hint: got %v, %v", got, err)
	}
}

func TestTraceOfAnotherAreaDoesNotCount(t *testing.T) {
	m := Message{Trace: []string{"A", "7/B", Area + "/C"}}
	if a, b, c := m.passed("A"), m.passed("B"), m.passed("C"); a || b || !c {
		t.Errorf("got %v, %v and %v", a, b, c)
	}
}

func TestErrorsAboutNoValueStayAsTheyAre(t *testing.T) {
	err := errors.New("the message ends early")
	for i, got := range []error{inField("a", err), inElement(err), inPart("field", "the body", err)} {
		if got.Error() != err.Error() {
			t.Errorf("case %d: got %v", i, got)
		}
	}
}
