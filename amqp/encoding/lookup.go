package encoding

// Lookup returns a decoder at the value of a key in an encoded map with symbol keys (§2.8.13). It gives up at a
// malformed entry. If the key is not found, reading the value fails.
func Lookup(fields []byte, key string) (value Decoder, found bool) {
	if len(fields) == 0 {
		return value, false
	}
	d := NewDecoder(fields)
	n, body, err := d.Map()
	for ; err == nil && n >= 2; n -= 2 {
		var name []byte
		if name, err = body.Symbol(); err != nil {
			break
		}
		if string(name) == key {
			return body, true
		}
		err = body.Skip()
	}
	return value, false
}
