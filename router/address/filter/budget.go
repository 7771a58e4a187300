package filter

// A budget counts the steps that are spent on a Message, over any number of filters and Resets. The zero
// budget has no limit.
type budget struct {
	spent   int
	limit   int
	limited bool
}

// Limit allows filters to spend the given number of further steps. Beyond that their result is Postponed.
func (b *budget) Limit(steps int) { b.limit, b.limited = b.spent+steps, true }

// Unlimit ends the limit.
func (b *budget) Unlimit() { b.limited = false }

// Spent is the number of steps so far.
func (b *budget) Spent() int { return b.spent }

// Exhausted reports whether work has been left undone because of the limit.
func (b *budget) Exhausted() bool { return b.limited && b.spent > b.limit }

// spend counts the steps of work that is about to be done, and reports whether the limit allows it.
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

// CompileSteps estimates the steps needed to compile and index filters with the given length in bytes, whose result was f
// or err. An error counts as the worst case, because it may have been found at the very end.
func CompileSteps(bytes int, f *Filter, err *Error) int {
	const stepsPerByte, worstStepsPerByte = 16, 128
	bytes = min(bytes, MaxLength)
	if err != nil {
		return bytes * worstStepsPerByte
	}
	return bytes*stepsPerByte + f.Size()
}
