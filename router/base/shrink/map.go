package shrink

// few is the number of entries up to which a map is never copied.
const few = 128

// Map is called after entries of m were deleted. A map keeps the memory for as many entries
// as it has ever had. So if m has had more than four times as many as now, Map returns a
// copy, which takes less memory. Otherwise it returns m. Map itself keeps most, the largest
// number of entries since m was made.
func Map[K comparable, V any](m map[K]V, most *int) map[K]V {
	*most = max(*most, len(m))
	if *most <= few || len(m) > *most/4 {
		return m
	}
	small := make(map[K]V, len(m))
	for k, v := range m {
		small[k] = v
	}
	*most = len(m)
	return small
}
