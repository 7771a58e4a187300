package messagecmd

import (
	"strconv"
	"strings"

	"sluice/cmd/internal/command"
)

const propertyTypes = "boolean, int, long, float, double or string"

// typedProperties splits lists such as a:int=1,b:int=2 into their items. A string value may contain commas, so it extends to
// the end of its argument.
func typedProperties(args []string) (items []string) {
	for _, arg := range args {
		for {
			key, text, _ := strings.Cut(arg, "=")
			value, rest, _ := strings.Cut(text, ",")
			if strings.HasSuffix(key, ":string") || !strings.Contains(rest, "=") {
				break
			}
			items, arg = append(items, key+"="+strings.TrimSpace(value)), strings.TrimLeft(rest, " ")
		}
		items = append(items, arg)
	}
	return items
}

// typedProperty parses NAME:TYPE=VALUE.
func typedProperty(arg string) (name string, value any, err error) {
	if err := checkUTF8("--typed-property", arg); err != nil {
		return "", nil, err
	}
	key, text, ok := strings.Cut(arg, "=")
	colon := strings.LastIndexByte(key, ':')
	if !ok || colon < 1 {
		return "", nil, command.Usagef("--typed-property %q is not valid; use NAME:TYPE=VALUE, such as weight:int=2500", arg)
	}
	name = key[:colon]
	typ := key[colon+1:]
	switch typ {
	case "boolean", "bool":
		value, err = strconv.ParseBool(text)
	case "int":
		var n int64
		n, err = strconv.ParseInt(text, 10, 32)
		value = int32(n)
	case "long":
		value, err = strconv.ParseInt(text, 10, 64)
	case "float":
		var f float64
		f, err = strconv.ParseFloat(text, 32)
		value = float32(f)
	case "double":
		value, err = strconv.ParseFloat(text, 64)
	case "string":
		value = text
	default:
		return "", nil, command.Usagef("--typed-property %q has an unknown type; use %s", arg, propertyTypes)
	}
	if err != nil {
		return "", nil, command.Usagef("--typed-property %q: the value is not a valid %s", arg, typ)
	}
	return name, value, nil
}
