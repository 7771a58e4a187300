package retry

import (
	"iter"
	"strings"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/links/settle"
)

// The message-annotations of a dead letter. Routers on its path treat them like the sender's own annotations.
const (
	annotationAddress  = "x-opt-sluice.failed-address"
	annotationReason   = "x-opt-sluice.failed-reason"
	annotationAttempts = "x-opt-sluice.failed-attempts"
	annotationError    = "x-opt-sluice.failed-error"
)

// IsDeadLetter reports whether the message that begins with head has the annotations of a dead letter.
func IsDeadLetter(head []byte) bool {
	envelope, _ := messaging.Scan(head, messaging.SectionMessageAnnotations) // an error behind the annotations does not matter
	section := encoding.NewDecoder(envelope.MessageAnnotations.Of(head))
	if _, err := section.Descriptor(); err != nil {
		return false
	}
	_, found := encoding.Lookup(section.Rest(), annotationReason)
	return found
}

// keepAnnotations remembers a worker's outcome for the job's dead letter, if it is modified and has annotations of the
// worker's own. Annotations beyond maxKeptOutcome are left out.
func (t *Record) keepAnnotations(outcome messaging.DeliveryState) {
	for key := range settle.Annotations(outcome) {
		if !isReservedKey(key) {
			t.annotated = settle.Limit(outcome, maxKeptOutcome).Clone()
			return
		}
	}
}

// isReservedKey reports whether a worker may not add the message-annotation with this key. Routers have keys of their own,
// and the specification reserves all keys without the prefix "x-" (§3.2.10), for which a broker may refuse a dead letter.
func isReservedKey(key string) bool {
	return !strings.HasPrefix(key, "x-") || strings.HasPrefix(key, "x-opt-sluice.") || strings.HasPrefix(key, settle.RouterKeys)
}

// Annotations iterates over the keys and encoded values that the dead letter of a job gets: those of its worker (§3.4.5), and then
// the router's. A nil value removes the sender's annotation with that key. The argument queue is the name of the job's queue, as
// the receivers of the dead letter know it.
func (t *Record) Annotations(queue string) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for key, value := range settle.Annotations(t.annotated) {
			if !isReservedKey(key) && !yield(key, value) {
				return
			}
		}
		var workerError []byte
		if text := settle.ErrorText(t.round.outcome); text != "" {
			workerError = encoding.AppendString(nil, text)
		}
		_ = yield(annotationAddress, encoding.AppendString(nil, queue)) &&
			yield(annotationReason, encoding.AppendString(nil, string(t.reason))) &&
			yield(annotationAttempts, encoding.AppendLong(nil, int64(t.timesSeen()))) &&
			yield(annotationError, workerError)
	}
}

// Remedy names the settings that would have saved a job that was given up. The cause begins with the text of its settle.Ending.
func Remedy(cause string) string {
	if strings.HasPrefix(cause, settle.JobTooLarge) {
		return "wholeBytes sets the size up to which a job is kept for another attempt; if the job was within it, raise memoryLimit"
	}
	return "retrySeconds sets how long a failing job is tried, and deadLetterAddress where it goes then"
}
