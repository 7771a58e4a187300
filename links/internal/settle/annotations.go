package settle

import (
	"bytes"
	"slices"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// Routers tell each other more than the standard outcomes can, in these message-annotations of modified.
const (
	// With the value true.
	KeyReleased  = "x-opt-sluice.released"  // a receiver has released the message
	KeyReturned  = "x-opt-sluice.returned"  // a receiver that had it was lost, and no other one takes it
	KeyEdgeOnly  = "x-opt-sluice.edge-only" // see EdgeOnly
	KeyGone      = "x-opt-sluice.gone"      // see Gone
	keyUnmatched = "x-opt-sluice.unmatched" // see Unmatched

	// With a ulong. Older routers do not get them.
	keyWorkers    = "x-opt-sluice.workers"    // identifies the workers that have refused the message
	keyCrashes    = "x-opt-sluice.crashes"    // how many have died with it
	keyDeliveries = "x-opt-sluice.deliveries" // how often workers have seen it
	keyFailures   = "x-opt-sluice.failures"   // rounds that it has failed in; only beside KeyReturned
	keyRefuser    = "x-opt-sluice.refuser"    // see Partial; likewise

	// With a binary.
	KeyLost    = "x-opt-sluice.lost"    // see WrapLost
	KeyRetired = "x-opt-sluice.retired" // see Retired
	keyMissed  = "x-opt-sluice.missed"  // see Partial; only beside KeyReturned
)

var outcomeKeys = [...]string{
	KeyReleased, KeyReturned, KeyEdgeOnly, KeyGone, keyUnmatched, keyWorkers, keyCrashes, keyDeliveries, keyFailures, KeyLost, KeyRetired,
	keyRefuser, keyMissed,
}

// Modified returns a modified outcome in which key is true.
func Modified(failed bool, key string) messaging.DeliveryState {
	b, mark := encoding.BeginMap(nil)
	b = encoding.AppendSymbol(b, key)
	b = encoding.AppendBool(b, true)
	return messaging.Modified(failed, false, encoding.EndMap(b, mark, 2))
}

// Has reports whether an outcome is modified, and contains key.
func Has(outcome *messaging.DeliveryState, key string) bool {
	return outcome.Kind == messaging.StateModified && bytes.Contains(outcome.Raw, []byte(key))
}

func hasOutcomeKey(encoded []byte) bool {
	return slices.ContainsFunc(outcomeKeys[:], func(key string) bool { return bytes.Contains(encoded, []byte(key)) })
}

// WithoutKeys returns a client's modified outcome without the annotations of routers. It drops every entry that has
// such a key anywhere in it, since Has looks no closer.
func WithoutKeys(outcome messaging.DeliveryState) messaging.DeliveryState {
	if !hasOutcomeKey(outcome.Raw) {
		return outcome
	}
	f, entries, _ := annotationsOf(outcome)
	b, mark := encoding.BeginMap(nil)
	items := 0
	for at := 0; at < len(entries); {
		end := encoding.ValueEnd(entries, encoding.ValueEnd(entries, at, len(entries)), len(entries))
		if end < 0 {
			break
		}
		if !hasOutcomeKey(entries[at:end]) {
			b, items = append(b, entries[at:end]...), items+2
		}
		at = end
	}
	b = encoding.EndMap(b, mark, items)
	if items == 0 || hasOutcomeKey(b) {
		b = nil
	}
	return messaging.Modified(f.DeliveryFailed, f.UndeliverableHere, b)
}

// withEntry returns a modified outcome with one more annotation. Value is encoded.
func withEntry(outcome messaging.DeliveryState, key string, value []byte) messaging.DeliveryState {
	f, entries, items := annotationsOf(outcome)
	b, mark := encoding.BeginMap(nil)
	b = append(encoding.AppendSymbol(append(b, entries...), key), value...)
	return messaging.Modified(f.DeliveryFailed, f.UndeliverableHere, encoding.EndMap(b, mark, items+2))
}

// cutEntry returns a modified outcome without an annotation that withEntry has added, and its encoded value.
// That is nil if there is none.
func cutEntry(outcome messaging.DeliveryState, key string) (rest messaging.DeliveryState, value []byte) {
	if !Has(&outcome, key) {
		return outcome, nil
	}
	f, entries, items := annotationsOf(outcome)
	symbol := encoding.AppendSymbol(nil, key)
	for at := 0; at < len(entries); {
		middle := encoding.ValueEnd(entries, at, len(entries))
		end := encoding.ValueEnd(entries, middle, len(entries))
		if end < 0 {
			break
		}
		if bytes.Equal(entries[at:middle], symbol) {
			var others []byte
			if items > 2 {
				b, mark := encoding.BeginMap(nil)
				others = encoding.EndMap(append(append(b, entries[:at]...), entries[end:]...), mark, items-2)
			}
			return messaging.Modified(f.DeliveryFailed, f.UndeliverableHere, others), entries[middle:end]
		}
		at = end
	}
	return outcome, nil
}

// cutNumber is cutEntry for a ulong.
func cutNumber(outcome messaging.DeliveryState, key string) (rest messaging.DeliveryState, n uint64, found bool) {
	rest, value := cutEntry(outcome, key)
	if value == nil {
		return rest, 0, false
	}
	dec := encoding.NewDecoder(value)
	n, err := dec.Ulong()
	return rest, n, err == nil
}

func withNumber(outcome messaging.DeliveryState, key string, n uint64) messaging.DeliveryState {
	return withEntry(outcome, key, encoding.AppendUlong(nil, n))
}

// annotationsOf returns the fields of a modified outcome, and its encoded keys and values. What is malformed
// counts as absent.
func annotationsOf(outcome messaging.DeliveryState) (f messaging.ModifiedFields, entries []byte, items int) {
	f, err := messaging.ParseModified(outcome)
	if err != nil || f.MessageAnnotations == nil {
		return f, nil, 0
	}
	dec := encoding.NewDecoder(f.MessageAnnotations)
	items, body, err := dec.Map()
	if err != nil {
		return f, nil, 0
	}
	return f, body.Rest(), items
}
