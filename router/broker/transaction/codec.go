package transaction

import (
	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// MaxRequestSize is the maximum size of a message to a coordinator, in bytes. A real request has a few dozen.
const MaxRequestSize = 4096

// maxIDSize is the maximum size of a txn-id, in bytes (§4.5.4).
const maxIDSize = 32

// An ID is a txn-id: opaque bytes.
type ID string

// A Request is the body of a message to a coordinator: a declare (§4.5.2) or a discharge (§4.5.3).
type Request struct {
	Discharge bool
	Global    bool // a declare names a distributed transaction
	ID        ID   // the transaction that a discharge names
	Fail      bool // the discharge is a rollback

	// Retired is the number of outcomes with a ticket that the commit has to wait for (retirement.go). It is encoded as a
	// non-standard third field of the discharge, which is sent only to routers.
	Retired uint64
}

// ParseRequest decodes a complete message to a coordinator.
func ParseRequest(message []byte) (Request, error) {
	d := encoding.NewDecoder(message)
	for d.Len() > 0 {
		section, err := d.Descriptor()
		if err != nil {
			return Request{}, err
		}
		if section == encoding.DescAMQPValue {
			return parseBody(&d)
		}
		if err := d.Skip(); err != nil {
			return Request{}, err
		}
	}
	return Request{}, errNoRequest()
}

func parseBody(d *encoding.Decoder) (Request, error) {
	var r Request
	var f encoding.Fields
	switch code, err := d.Descriptor(); {
	case err == nil && code == encoding.DescDeclare:
		f = d.Fields("declare", 1)
		r.Global = f.Raw("global-id") != nil
	case err == nil && code == encoding.DescDischarge:
		f = d.Fields("discharge", 3)
		r = Request{Discharge: true, ID: ID(decodeID(&f))}
		r.Fail = f.Flag("fail")
		r.Retired, _ = f.Ulong("retired")
	default:
		return Request{}, errNoRequest()
	}
	if err := f.Finish(); err != nil {
		return Request{}, err
	}
	return r, nil
}

func errNoRequest() *amqp.Error {
	return amqp.Errorf(amqp.CondDecodeError, "a message to a transaction coordinator must have a declare or a discharge as its amqp-value")
}

// decodeID reads a mandatory txn-id, which is borrowed from the input. It does not enforce maxIDSize: Artemis uses longer
// ids. It also takes a string, which a dynamically typed client may send instead of binary.
func decodeID(f *encoding.Fields) (id []byte) {
	if d, ok := f.Next(); ok {
		var err error
		if isString(*d) {
			id, err = d.String()
		} else {
			id, err = d.Binary()
		}
		if err != nil {
			f.Fail("txn-id", err)
		}
	}
	f.Require("txn-id", id != nil)
	return id
}

func isString(d encoding.Decoder) bool {
	const str8, str32 = 0xa1, 0xb1
	return d.Peek() == str8 || d.Peek() == str32
}

// Append appends the encoding of r as a complete message. It does not encode Global.
func (r Request) Append(b []byte) []byte {
	b = encoding.AppendDescriptor(b, encoding.DescAMQPValue)
	if !r.Discharge {
		w := encoding.BeginComposite(b, encoding.DescDeclare)
		return w.End()
	}
	w := r.ID.begin(b, encoding.DescDischarge)
	w.Bool(r.Fail, true)
	w.Ulong(r.Retired, r.Retired > 0)
	return w.End()
}

// begin starts a composite whose first field is id.
func (id ID) begin(b []byte, descriptor uint64) encoding.Composite {
	w := encoding.BeginComposite(b, descriptor)
	w.Binary(append([]byte{}, id...))
	return w
}

// Declared returns the outcome of a declare (§4.5.5).
func Declared(id ID) messaging.DeliveryState {
	w := id.begin(nil, encoding.DescDeclared)
	return messaging.DeliveryState{Kind: messaging.StateDeclared, Raw: w.End()}
}

// State returns a transactional-state (§4.5.6). The outcome may be of the kind StateNone.
func State(id ID, outcome messaging.DeliveryState) messaging.DeliveryState {
	w := id.begin(nil, encoding.DescTransactionalState)
	if outcome.Kind != messaging.StateNone {
		w.Raw(messaging.AppendDeliveryState(nil, outcome))
	}
	return messaging.DeliveryState{Kind: messaging.StateTransactional, Raw: w.End()}
}

// ParseState returns the txn-id of a declared outcome or of a transactional-state, and the outcome
// inside the latter, which borrows from s.
func ParseState(s messaging.DeliveryState) (id ID, outcome messaging.DeliveryState, err error) {
	raw, outcome, err := parseState(s)
	return ID(raw), outcome, err
}

// parseState is ParseState without an allocation: the id borrows from s, too.
func parseState(s messaging.DeliveryState) (id []byte, outcome messaging.DeliveryState, err error) {
	fields := 1
	if s.Kind == messaging.StateTransactional {
		fields = 2
	} else if s.Kind != messaging.StateDeclared {
		return nil, outcome, amqp.Errorf(amqp.CondInvalidField, "the delivery state %v names no transaction", s.Kind)
	}
	d := encoding.NewDecoder(s.Raw)
	if _, err := d.Descriptor(); err != nil {
		return nil, outcome, err
	}
	f := d.Fields(s.Kind.String(), fields)
	id = decodeID(&f)
	var inner []byte
	if s.Kind == messaging.StateTransactional {
		inner = f.Raw("outcome")
	}
	if err := f.Finish(); err != nil {
		return nil, outcome, err
	}
	if inner != nil {
		d := encoding.NewDecoder(inner)
		if outcome, err = messaging.DecodeDeliveryState(&d); err != nil {
			return nil, outcome, err
		}
	}
	return id, outcome, nil
}
