package driver_test

import (
	"testing"
	"testing/synctest"

	"sluice/amqp"
	"sluice/amqp/amqptest"
	"sluice/amqp/driver"
	"sluice/amqp/frames"
	"sluice/amqp/internal/fault"
	"sluice/amqp/sasl"
	"sluice/amqp/transport"
)

// unopened is the handler of a connection that only ends.
type unopened struct {
	transport.Handler
	cause *transport.CloseCause
}

func (h *unopened) Closed(_ *transport.Conn, cause *transport.CloseCause) { h.cause = cause }

func TestPanicInALoginCostsItsConnection(t *testing.T) {
	for name, mechanism := range map[string]sasl.ServerMechanism{"in a frame": (*sasl.Scram)(nil), "in a pending step": new(sasl.Plain)} {
		synctest.Test(t, func(t *testing.T) {
			faults, h := &fault.Recorder{Log: func(string, []byte) {}}, new(unopened)
			here, there := amqptest.NewPipe(1 << 16)
			init := &frames.SASLInit{Mechanism: "PLAIN", InitialResponse: []byte("\x00user\x00password")}
			if _, err := here.Write(frames.AppendFrame([]byte("AMQP\x03\x01\x00\x00"), frames.TypeSASL, 0, init)); err != nil {
				t.Fatal(err)
			}
			cfg := transport.Config{Faults: faults, SASLServer: func() *sasl.Server { return sasl.NewServer(asPlain{mechanism}) }}
			_ = driver.New(there, nil, driver.Options{}, cfg, h).Run() // the cause says more
			if faults.Count() != 1 || h.cause.Err.Condition != amqp.CondInternalError {
				t.Errorf("%s: %d errors, %v", name, faults.Count(), h.cause.Err)
			}
		})
	}
}

type asPlain struct{ sasl.ServerMechanism }

func (asPlain) Name() string { return "PLAIN" }
