package links

import (
	"bytes"
	"slices"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

// Routers tell each other more than the standard outcomes can, in the message-annotations of modified.

// outcomeKeys are those annotations.
var outcomeKeys = [...]string{keyReleased, keyReturned, keyWorkers, keyCrashes, keyDeliveries, keyLost, keyUnmatched, keyEdgeOnly, keyRetired}

func hasOutcomeKey(encoded []byte) bool {
	return slices.ContainsFunc(outcomeKeys[:], func(key string) bool { return bytes.Contains(encoded, []byte(key)) })
}

// believed returns an outcome of the peer without what only routers may say.
func (p *Peer) believed(outcome messaging.DeliveryState) messaging.DeliveryState {
	if outcome.Kind != messaging.StateModified || p.Router || !hasOutcomeKey(outcome.Raw) {
		return outcome
	}
	return withoutOutcomeKeys(outcome)
}

// withoutOutcomeKeys drops the annotations that have such a key anywhere in them, since says looks no closer.
func withoutOutcomeKeys(outcome messaging.DeliveryState) messaging.DeliveryState {
	f, entries, _ := annotationsOf(outcome)
	b, mark := encoding.BeginMap(nil)
	items := 0
	for at := 0; at < len(entries); {
		end := after(entries, after(entries, at, len(entries)), len(entries))
		if end < 0 {
			break
		}
		if !hasOutcomeKey(entries[at:end]) {
			b, items = append(b, entries[at:end]...), items+2
		}
		at = end
	}
	if b = encoding.EndMap(b, mark, items); items == 0 || hasOutcomeKey(b) {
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
	if !says(&outcome, key) {
		return outcome, nil
	}
	f, entries, items := annotationsOf(outcome)
	symbol := encoding.AppendSymbol(nil, key)
	for at := 0; at < len(entries); {
		middle := after(entries, at, len(entries))
		end := after(entries, middle, len(entries))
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
