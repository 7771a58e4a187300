package routes

import (
	"strings"

	"sluice/router/address"
)

// Routers tell each other of link routes by keys, as they do of addresses:
//
//	Corders    Dorders      prefix orders, in and out
//	Eorders/*  Forders/*    other patterns
const keyClasses = "CDEF"

// Key returns the key of a route, whose pattern has been written like this: tokens may be separated
// by dots or slashes, and others see those that the configuration has.
func Key(d Direction, pattern string) string {
	text := strings.Trim(pattern, "./")
	prefix, is := strings.CutSuffix(text, address.AnyTokens)
	if rest := strings.TrimRight(prefix, "./"); is && len(rest) == len(prefix)-1 && !strings.ContainsAny(rest, address.AnyToken+address.AnyTokens) {
		return keyClasses[d:d+1] + rest
	}
	return keyClasses[d+2:d+3] + text
}

// Spell returns the direction and the pattern of the route that a key is for, with the separators
// that the key has.
func Spell(key string) (Direction, string) {
	class := strings.IndexByte(keyClasses, key[0])
	if class < 2 {
		return Direction(class), key[1:] + "/" + address.AnyTokens
	}
	return Direction(class % 2), key[1:]
}

// ParseKey returns the route that a key is for. It returns false for keys of other things.
func ParseKey(key string) (d Direction, p address.Pattern, ok bool) {
	if key == "" {
		return d, p, false
	}
	class := strings.IndexByte(keyClasses, key[0])
	if class < 0 {
		return d, p, false
	}
	parse := address.ParsePrefix
	if class >= 2 {
		parse = address.ParsePattern
	}
	p, err := parse(key[1:])
	return Direction(class % 2), p, err == nil
}
