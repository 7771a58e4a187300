package buffers

// SetLimit is [Pool.SetLimit] for the process.
func SetLimit(n int64) { process.SetLimit(n) }

// Limit is [Pool.Limit] for the process.
func Limit() int64 { return process.Limit() }

// SetRest says how many bytes the process needs that are neither in Chunks nor charged to a
// Holder.
func SetRest(n int64) { process.rest.Store(n) }

// InUse is [Pool.InUse] for the process.
func InUse() int64 { return process.InUse() }

// Charged is [Pool.Charged] for the process.
func Charged() int64 { return process.Charged() }

// Free is [Pool.Free] for the process.
func Free() int64 { return process.Free() }

// Share is [Pool.Share] for the process.
func Share() int64 { return process.Share() }

// Short is [Pool.Short] for the process.
func Short() bool { return process.Short() }

// Crowded is [Pool.Crowded] for the process.
func Crowded() bool { return process.Crowded() }

// Full is [Pool.Full] for the process.
func Full() bool { return process.Full() }

// Exhausted is [Pool.Exhausted] for the process.
func Exhausted() bool { return process.Exhausted() }

// Waiting is [Pool.Waiting] for the process.
func Waiting() bool { return process.Waiting() }

// Relieve is [Pool.Relieve] for the process.
func Relieve() { process.Relieve() }

// WindowPool is [Pool.WindowPool] for the process.
func WindowPool(now int64) (used, size int64) { return process.WindowPool(now) }

// NewHolder is [Pool.NewHolder] for the process, and a peer that is a Client or, if trusted, Unlimited.
func NewHolder(trusted bool, wake func()) *Holder {
	if trusted {
		return process.NewHolder(Unlimited, wake)
	}
	return process.NewHolder(Client, wake)
}
