package store

import (
	"crypto/sha256"
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"sluice/router/control/auth"
	"sluice/router/control/config"
)

// A digest identifies the content of a section, regardless of its position in the files. Management may see the hash, so
// passwords are not hashed, but kept in the field secret.
type digest struct {
	hash   [16]byte
	secret string
}

func (d digest) valid() bool { return d != digest{} }

func digestOf(section any) (d digest) {
	sum := sha256.Sum256(d.encode(make([]byte, 0, 512), reflect.ValueOf(section)))
	copy(d.hash[:], sum[:])
	return d
}

func (d *digest) encode(b []byte, v reflect.Value) []byte {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return d.encode(b, v.Elem())
	case reflect.String:
		return strconv.AppendQuote(b, v.String())
	case reflect.Int, reflect.Int64:
		b = strconv.AppendInt(append(b, '='), v.Int(), 10)
	case reflect.Slice:
		for i := range v.Len() {
			b = d.encode(append(b, ','), v.Index(i))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			f := v.Field(i)
			if f.IsZero() || (f.Kind() == reflect.Slice && f.Len() == 0) || f.Type() == reflect.TypeFor[config.Position]() {
				continue
			}
			switch name := v.Type().Field(i).Name; {
			case name == "Cyrus": // comes from outside the section; Type.Refresh updates it
			case f.Type() == reflect.TypeFor[auth.Secret](), name == "Password":
				d.secret = d.secret + f.String() + "\x00"
				b = append(b, name...)
				if f.Type() != reflect.TypeFor[auth.Secret]() && (strings.HasPrefix(f.String(), "file:") || strings.HasPrefix(f.String(), "env:")) {
					b = d.encode(b, f)
				}
			default:
				b = d.encode(append(b, name...), f)
			}
		}
	default:
		b = fmt.Appendf(b, "=%#v", v) // fmt sorts the keys of maps
	}
	return append(b, ';')
}
