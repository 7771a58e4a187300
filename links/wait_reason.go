package links

// A WaitReason names what holds a link back, as management shows it. It is empty if nothing does.
// The function that decides to hold a link back returns the reason, so the two cannot disagree.
type WaitReason string

// A GateExplainer is a Forwarder that says why it withholds credit.
type GateExplainer interface {
	// ExplainGate returns the same gate as GateFor and, unless that is open, the reason.
	ExplainGate(r *Receiver) (Gate, WaitReason)
}
