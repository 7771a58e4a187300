package filter

import (
	"encoding/hex"
	"math"
	"strconv"
	"strings"
)

// parseNumber reads a literal without its sign. The sign counts because the
// smallest integer has no positive counterpart. Errors match strconv.ErrRange if
// only the range is wrong.
func parseNumber(text string, negative, sql bool) (value, error) {
	text = strings.ToLower(text)
	digits, isHex := strings.CutPrefix(text, "0x")
	switch {
	case sql && isHex && !negative && digits != "":
		b, err := hex.DecodeString(digits)
		return value{kind: kindBinary, bytes: b}, err
	case sql && strings.Trim(text, "0123456789.e+-") != "", strings.HasPrefix(text, "0o"),
		strings.HasPrefix(text, "0x_"), strings.HasPrefix(text, "0b_"): // Go's syntax, but not Java's
		return value{}, strconv.ErrSyntax
	}
	for strings.Contains(text, "__") { // Java's syntax, but not Go's
		text = strings.ReplaceAll(text, "__", "_")
	}
	switch {
	case isHex && strings.Contains(text, "p"):
		return parseApproximate(text, "p", negative)
	case !isHex && strings.ContainsAny(text, ".efd"):
		return parseApproximate(text, "e", negative)
	}
	return parseExact(text, negative, sql)
}

func parseApproximate(text, exponent string, negative bool) (value, error) {
	bits := 64
	text, single := strings.CutSuffix(text, "f")
	if single {
		bits = 32
	} else {
		text = strings.TrimSuffix(text, "d")
	}
	f, err := strconv.ParseFloat(text, bits)
	if mantissa, _, _ := strings.Cut(text, exponent); err == nil && f == 0 && strings.Trim(mantissa, "0x._") != "" {
		err = strconv.ErrRange // underflow
	}
	if negative {
		f = -f
	}
	if single {
		return floatValue(float32(f)), err
	}
	return doubleValue(f), err
}

func parseExact(text string, negative, sql bool) (value, error) {
	base := 0
	if sql {
		base = 10
	}
	text, long := strings.CutSuffix(text, "l")
	u, err := strconv.ParseUint(text, base, 64)
	if err != nil || (sql && !negative) {
		return ulongValue(u), err
	}
	n := int64(u)
	limit := uint64(math.MaxInt64)
	if negative {
		n = -n
		limit = limit + 1
	}
	// Java's hexadecimal, octal and binary literals may set the sign bit.
	if decimal := sql || text[0] != '0'; decimal && u > limit {
		return value{}, strconv.ErrRange
	}
	if !long && u <= limit>>32 {
		return intValue(int32(n)), nil
	}
	return longValue(n), nil
}
