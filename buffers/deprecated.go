package buffers

// IsLow reports whether usage is at or below the low watermark.
//
// Deprecated: Compare the usage with Low.
func (b *Budget) IsLow() bool { return b.used.Load() <= b.Low }

// Tight reports whether the memory limit is reached.
//
// Deprecated: Use [Holder.Tight].
func Tight() bool { return Limit() != 0 && Free() <= 0 }
