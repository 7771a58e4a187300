package filter

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"sluice/amqp"
	"sluice/amqp/encoding"
)

// parseMap compiles the encoded map of a properties or application-properties filter.
func parseMap(f form, raw []byte) (clause, *Error) {
	if len(raw) > MaxLength {
		return clause{}, f.tooLong(len(raw))
	}
	d := encoding.NewDecoder(raw)
	count, body, err := d.Map()
	switch {
	case err != nil:
		return clause{}, f.malformed("its value must be a map")
	case count == 0:
		return clause{}, nil
	case count/2 > MaxEntries:
		return clause{}, f.overLimit("it has %d entries; the limit is %d", count/2, MaxEntries)
	}
	var entries []clause
	for range count / 2 {
		c, err := parseEntry(f, &body)
		if err != nil {
			return clause{}, err
		}
		entries = append(entries, c)
	}
	key, mark := encoding.BeginMap(f.tag())
	c, n := conjunction(key, entries)
	c.key = encoding.EndMap(c.key, mark, 2*n)
	c.length = len(raw)
	return c, nil
}

func parseEntry(f form, d *encoding.Decoder) (clause, *Error) {
	name, ok := readText(d)
	if !ok {
		return clause{}, f.malformed("its keys must be strings or symbols")
	}
	left := applicationProperty(name)
	label := name
	if f == formProperties {
		field, ok := standardField(inProperties, name)
		if !ok {
			return clause{}, f.malformed("unknown field %.40q; use %s", name, strings.Join(fieldNames[fieldMessageID:], ", "))
		}
		left, label = &node{op: opField, field: field}, "p."+strings.ReplaceAll(name, "-", "_")
	} else if name == "" || strings.TrimFunc(name, isNamePart) != "" {
		label = "[" + strings.ReplaceAll(name, "]", "]]") + "]"
	}
	if code := d.Peek(); code == 0 || code == 0x45 || code >= 0xc0 { // described, list, map or array
		return clause{}, f.malformed("the value of %.40q must have a simple type", name)
	}
	var encoded []byte // in the smallest encoding
	decoded, err := d.Any()
	if err == nil {
		encoded, err = encoding.AppendAny(nil, decoded)
	}
	if err != nil {
		return clause{}, f.malformed("%.40q: %s", name, amqp.Text(err))
	}
	var v value
	v.decode(encoded)

	n := &node{sql: true, args: []*node{left}}
	text := ""
	switch modified := v.kind == kindString && hasPrefix(v.bytes, "&"); {
	case v.kind == kindNull && f == formProperties:
		n = constant(boolValue(true))
		text = "is anything"
	case v.kind == kindNull:
		n.op = opPresent
		text = "exists"
	case modified && hasPrefix(v.bytes, "&p:"):
		n.op, n.pattern, text = opLike, pattern{{{literal: v.bytes[3:]}}, {{}}}, "starts with "+quote(v.bytes[3:])
	case modified && hasPrefix(v.bytes, "&s:"):
		n.op, n.pattern, text = opLike, pattern{{{}}, {{literal: v.bytes[3:]}}}, "ends with "+quote(v.bytes[3:])
	case modified && !hasPrefix(v.bytes, "&&"):
		return clause{}, f.malformed("the value of %.40q has an unknown modifier; use &p: for a prefix, &s: for a suffix or && for &", name)
	default:
		if modified {
			v.bytes = v.bytes[1:]
		}
		n.op, n.args, text = opEqual, append(n.args, constant(v)), "= "+describe(v, decoded)
	}
	return clause{root: n, key: slices.Concat(encoding.AppendString(nil, name), encoded), text: label + " " + text}, nil
}

func describe(v value, decoded any) string {
	if uuid, ok := decoded.(encoding.UUID); ok {
		return string(appendUUID(nil, uuid[:]))
	}
	switch v.kind {
	case kindString:
		return quote(v.bytes)
	case kindBinary:
		return fmt.Sprintf("0x%X", v.bytes)
	}
	return fmt.Sprint(decoded)
}

func quote(b []byte) string {
	return "'" + strings.ReplaceAll(string(bytes.ToValidUTF8(b, []byte("\uFFFD"))), "'", "''") + "'"
}
