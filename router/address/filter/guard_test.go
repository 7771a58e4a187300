package filter

import (
	"testing"

	"sluice/amqp"
	"sluice/amqp/transport"
)

func TestGuardedRefusesAFilterWhoseParserPanics(t *testing.T) {
	faults := &transport.FaultRecorder{Log: func(string, []byte) {}}
	if f, err := Guarded(faults, ParseSelector, "a = 1"); f == nil || err != nil {
		t.Errorf("%v, %v", f, err)
	}
	broken := func(text string) (*Filter, *Error) { return ParseSelector(text[:len(text)+1]) }
	if f, err := Guarded(faults, broken, "a = 1"); f != nil || err.AMQP().Condition != amqp.CondInternalError || faults.Count() != 1 {
		t.Errorf("%v, %v, %d errors", f, err, faults.Count())
	}
}
