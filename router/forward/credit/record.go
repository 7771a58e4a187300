package credit

import (
	"fmt"

	"sluice/amqp/encoding"
)

// A Need says what waits at the router that sends it. Ledger is 0 for none.
type Need struct {
	Ledger uint64
	Serial uint32 // of this Need; the Grant that answers it repeats it
	// Granted is what the sender of this record has heard of, Used what it has
	// sent on credit, and Returned what it has given back.
	Granted, Used, Returned uint32
	Waiting                 uint32
	Priority                uint8 // the highest of those that wait
	// Stored says that the messages are still at a broker, so that none should be granted ahead.
	Stored bool
}

// A Grant says how many messages a router may send.
type Grant struct {
	// Ledger is 0 if nobody receives from the address there. That is said only of what is
	// inside a router: of all else the network hears.
	Ledger  uint64
	Serial  uint32 // of the last Need that was heard
	Granted uint32
	// Back asks for credit that is not needed.
	Back bool
}

// StreamingNotice says that a worker is busy with a streamed message. It is a Grant without a ledger.
func StreamingNotice() Grant { return Grant{Back: true} }

// A Letter is what one router tells another at a time. Its times are in
// microseconds; the receiver learns from them how long a trip takes.
type Letter struct {
	Sent uint64 // by the clock of the sender
	Echo uint64 // Sent of the last letter that has come from the receiver; 0 for none
	Held uint64 // for how long that one was there when this one left
	// Records are about one address each.
	Records []Record
}

// A Record is a Need or a Grant for the address with this key.
type Record struct {
	Key   string
	Need  *Need // one of both
	Grant *Grant
}

// Append appends the letter as a list: the three times, then a list for each
// record. That of a Need has eight values, that of a Grant five.
func (l *Letter) Append(b []byte) []byte {
	b, all := encoding.BeginList(b)
	b = encoding.AppendUlong(b, l.Sent)
	b = encoding.AppendUlong(b, l.Echo)
	b = encoding.AppendUlong(b, l.Held)
	for i := range l.Records {
		r := &l.Records[i]
		var mark encoding.Mark
		b, mark = encoding.BeginList(b)
		b = encoding.AppendString(b, r.Key)
		if n := r.Need; n != nil {
			waiting := n.Waiting
			if n.Stored && waiting > 0 {
				waiting |= storedBit
			}
			b = encoding.AppendUlong(b, n.Ledger)
			for _, v := range [...]uint32{n.Serial, n.Granted, n.Used, n.Returned, waiting, uint32(n.Priority)} {
				b = encoding.AppendUint(b, v)
			}
			b = encoding.EndList(b, mark, needFields)
			continue
		}
		g := r.Grant
		b = encoding.AppendUlong(b, g.Ledger)
		b = encoding.AppendUint(b, g.Serial)
		b = encoding.AppendUint(b, g.Granted)
		b = encoding.AppendBool(b, g.Back)
		b = encoding.EndList(b, mark, grantFields)
	}
	return encoding.EndList(b, all, 3+len(l.Records))
}

const needFields, grantFields = 8, 5

// storedBit carries Need.Stored in the number of waiting messages. A router that does not know it sees
// an endless backlog, and grants as usual.
const storedBit = 1 << 30

// DecodeLetter reads a letter.
func DecodeLetter(b []byte) (l Letter, err error) {
	d := encoding.NewDecoder(b)
	count, body, err := d.List()
	if err != nil {
		return l, err
	}
	if count < 3 {
		return l, fmt.Errorf("a credit message must have at least 3 values, but has %d", count)
	}
	for _, v := range []*uint64{&l.Sent, &l.Echo, &l.Held} {
		if *v, err = body.Ulong(); err != nil {
			return l, err
		}
	}
	for range count - 3 {
		r, err := decodeRecord(&body)
		if err != nil {
			return l, err
		}
		l.Records = append(l.Records, r)
	}
	return l, nil
}

func decodeRecord(d *encoding.Decoder) (r Record, err error) {
	count, body, err := d.List()
	if err != nil {
		return r, err
	}
	key, err := body.String()
	if err != nil {
		return r, err
	}
	r.Key = string(key)
	ledger, err := body.Ulong()
	if err != nil {
		return r, err
	}
	uints := func(to ...*uint32) error {
		for _, v := range to {
			var err error
			if *v, err = body.Uint(); err != nil {
				return err
			}
		}
		return nil
	}
	switch count {
	case needFields:
		n := &Need{Ledger: ledger}
		var priority uint32
		err = uints(&n.Serial, &n.Granted, &n.Used, &n.Returned, &n.Waiting, &priority)
		n.Priority = uint8(min(priority, 9))
		if n.Stored = n.Waiting&storedBit != 0 && n.Waiting != storedBit; n.Stored {
			n.Waiting &^= storedBit
		}
		r.Need = n
	case grantFields:
		g := &Grant{Ledger: ledger}
		if err = uints(&g.Serial, &g.Granted); err == nil {
			g.Back, err = body.Bool()
		}
		r.Grant = g
	default:
		err = fmt.Errorf("a credit message has a record of %d values, which is not supported", count)
	}
	return r, err
}
