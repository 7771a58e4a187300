package wire

import "sluice/amqp/encoding"

// A Report has the figures that an edge router sends to its interior router about every five seconds, for that router's metrics. It
// replaces the body of a heartbeat, which older routers do not read. Since 0.10.
type Report struct {
	Waiting       uint64 // messages that wait for a receiver, in memory or on the disk
	OldestSeconds uint64 // the age of the oldest message that waits or is stored

	// The messages lost since the router's start. One message may count in several of these.
	Dropped, SubscriptionLost, SpoolLost uint64
	RecentLoss                           uint64 // 1 if these counts have grown lately

	CriticalProblems, OtherProblems uint64

	HasSpool                  uint64 // 1 if the fields below apply
	StoredJobs                uint64
	SpoolBytes, SpoolCapacity uint64
	FailingQueues, FullQueues uint64
}

// fields returns the fields in their order on the wire. A later release may only append to it.
func (r *Report) fields() []*uint64 {
	return []*uint64{
		&r.Waiting, &r.OldestSeconds, &r.Dropped, &r.SubscriptionLost, &r.SpoolLost, &r.RecentLoss, &r.CriticalProblems, &r.OtherProblems,
		&r.HasSpool, &r.StoredJobs, &r.SpoolBytes, &r.SpoolCapacity, &r.FailingQueues, &r.FullQueues,
	}
}

// Append appends a message whose only section is an amqp-value with a list of ulongs.
func (r *Report) Append(b []byte) []byte {
	b, list := encoding.BeginList(encoding.AppendDescriptor(b, encoding.DescAMQPValue))
	fields := r.fields()
	for _, f := range fields {
		b = encoding.AppendUlong(b, *f)
	}
	return encoding.EndList(b, list, len(fields))
}

// DecodeReport reads a heartbeat, and returns false unless that is a complete report. It ignores the fields of later releases.
func DecodeReport(message []byte) (r Report, ok bool) {
	d := encoding.NewDecoder(message)
	if code, err := d.Descriptor(); err != nil || code != encoding.DescAMQPValue {
		return r, false
	}
	count, list, err := d.List()
	fields := r.fields()
	if err != nil || count < len(fields) {
		return r, false
	}
	for _, f := range fields {
		if *f, err = list.Ulong(); err != nil {
			return Report{}, false
		}
	}
	return r, true
}
