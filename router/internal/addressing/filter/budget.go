package filter

// A budget counts the steps that are spent on a Message, over any number of filters and Resets. The zero
// budget has no limit.
type budget struct {
	spent   int
	limit   int
	limited bool
}

// Limit lets filters spend so many more steps. Beyond that they are Postponed.
func (b *budget) Limit(steps int) { b.limit, b.limited = b.spent+steps, true }

// Unlimit ends the limit.
func (b *budget) Unlimit() { b.limited = false }

// Spent is the number of steps so far.
func (b *budget) Spent() int { return b.spent }

// Exhausted reports whether work has been left undone because of the limit.
func (b *budget) Exhausted() bool { return b.limited && b.spent > b.limit }

// spend counts work that is about to be done, and reports whether it may be.
func (b *budget) spend(steps int) bool {
	b.spent += steps
	return !b.Exhausted()
}

// left is the number of steps that may still be spent, up to wanted.
func (b *budget) left(wanted int) int {
	if !b.limited {
		return wanted
	}
	return max(min(b.limit-b.spent, wanted), 0)
}

// CompileSteps estimates the work of compiling and indexing so many bytes of filters, given the result. An
// error may have been found at the very end.
func CompileSteps(bytes int, f *Filter, err *Error) int {
	const stepsPerByte, worstStepsPerByte = 16, 128
	if bytes = min(bytes, MaxLength); err != nil {
		return bytes * worstStepsPerByte
	}
	return bytes*stepsPerByte + f.Size()
}
