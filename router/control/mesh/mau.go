package mesh

import (
	"errors"
	"fmt"
	"slices"

	"sluice/amqp/encoding"
)

// MAU, mobile-address update, tells what mobile addresses have local consumers at a router. A delta tells what changed
// since the number before; an absolute one tells all there are.
type MAU struct {
	ID        string
	MobileSeq int64
	Absolute  bool
	Exist     []string // absolute: all keys
	Add, Del  []string // delta: keys that came and went
	Hints     []int    // treatments of Exist or Add, in the same order; nil if not given

	has uint8
}

func (u *MAU) Opcode() Opcode { return OpcodeMAU }
func (u *MAU) Origin() string { return u.ID }

// Treatment numbers, as in hints.
const (
	TreatmentFlood        = 0 // control messages
	TreatmentMulticast    = 1
	TreatmentClosest      = 2
	TreatmentBalanced     = 3
	TreatmentLinkBalanced = 4 // link routes
	TreatmentUnavailable  = 5
	// TreatmentStandIn is of sluice: the router has only implicit subscriptions to the address. Routers that do
	// not know the number apply their default distribution.
	TreatmentStandIn = 6
	TreatmentUnknown = -1 // no hint was given
)

// Hint returns the treatment of the i-th key of Exist or Add.
func (u *MAU) Hint(i int) int {
	if i < len(u.Hints) {
		return u.Hints[i]
	}
	return TreatmentUnknown
}

func (u *MAU) appendValue(b []byte) []byte {
	size := len(u.ID) + 128 // a list that grows as it is written takes several times its size
	for _, keys := range [][]string{u.Exist, u.Add, u.Del} {
		for _, key := range keys {
			size += encodedKey(key)
		}
	}
	w := beginBody(slices.Grow(b, size), true)
	w.common(u.ID)
	w.integer("mobile_seq", u.MobileSeq)
	if u.Absolute {
		w.texts("exist", u.Exist)
		w.integers("hints", u.Hints)
	} else {
		w.integers("hints", u.Hints)
		w.texts("add", u.Add)
		w.texts("del", u.Del)
	}
	return w.end()
}

func (u *MAU) field(key string, d *encoding.Decoder) (known bool, err error) {
	switch key {
	case "id":
		u.ID, err = text(d)
	case "mobile_seq":
		u.has |= 1
		u.MobileSeq, err = integer(d)
	case "exist":
		u.has |= 2
		u.Exist, err = textsWith(d, maxKeys, borrowedText) // a small router has no room for 16 MiB twice
	case "add":
		u.has |= 4
		u.Add, err = textsWith(d, maxKeys, borrowedText)
	case "del":
		u.has |= 8
		u.Del, err = textsWith(d, maxKeys, borrowedText)
	case "hints":
		u.Hints, err = hints(d)
	default:
		return false, nil
	}
	return true, err
}

func hints(d *encoding.Decoder) ([]int, error) {
	count, body, err := d.List()
	if err != nil {
		return nil, err
	}
	if count > maxKeys {
		return nil, fmt.Errorf("the value has %d elements, but the limit is %d", count, maxKeys)
	}
	list := make([]int, 0, count) // bounded by the input: an element takes at least a byte
	for range count {
		v, err := integer(&body)
		if err != nil {
			return nil, inElement(err)
		}
		if v > TreatmentStandIn {
			v = TreatmentUnavailable
		}
		list = append(list, int(v))
	}
	return list, body.End()
}

func (u *MAU) check() error {
	has := u.has
	u.has = 0
	keys := u.Add
	switch has {
	case 1 | 2:
		u.Absolute, keys = true, u.Exist
	case 1 | 4 | 8:
	case 2, 4 | 8:
		return missing(OpcodeMAU, "mobile_seq")
	default:
		return errors.New("the " + OpcodeMAU.what() + " must have either the field \"exist\", or the fields \"add\" and \"del\"")
	}
	if len(u.Hints) != len(keys) {
		u.Hints = nil
	}
	return nil
}
