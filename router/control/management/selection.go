package management

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"sluice/amqp/encoding"
	"sluice/router/control/measure"
	"sluice/router/control/schema"
)

const (
	// maxTerms bounds the conditions of a selection, the attributes and substrings of each, and its sort keys.
	maxTerms = 8
	// sortBatch is the least number of rows beyond its limit that a selection gathers before it sorts them and drops the
	// excess.
	sortBatch = 1024
)

// A selection is the part of a QUERY's body that filters, sorts and limits the list.
type selection struct {
	names  []string // the attributes that it reads; conditions and sort keys index them
	where  []condition
	order  []sortKey
	limit  int // 0: all
	totals bool
	// unlisted says that the client does not need the number of all entities, so the list may leave out some that fail 'where'.
	unlisted bool
	// encoded identifies the selection; it is empty if the request has none.
	encoded string
}

// A condition holds if one of its attributes passes the test or, when negated, if none does.
type condition struct {
	columns []int
	test    func(string) bool
	negated bool
}

type sortKey struct {
	column     int
	descending bool
}

// parseSelection parses the selection in the body of a QUERY. It ignores other keys of the body.
func parseSelection(body encoding.Map) (*selection, error) {
	s := new(selection)
	var own encoding.Map
	for _, e := range body {
		if e.Value == nil {
			continue
		}
		var err error
		switch key, _ := text(e.Key); key {
		case "where":
			err = s.parseWhere(e.Value)
		case "orderBy":
			err = s.parseOrder(e.Value)
		case "limit":
			n, ok := encoding.Integer(e.Value)
			s.limit = int(min(n, 1<<30))
			if !ok || n < 0 {
				err = badRequest("'limit' must be a number of rows, or 0 for all")
			}
		case "totals":
			var ok bool
			if s.totals, ok = e.Value.(bool); !ok {
				err = badRequest("'totals' must be a boolean")
			}
		case "listed":
			listed, ok := e.Value.(bool)
			s.unlisted = !listed
			if !ok {
				err = badRequest("'listed' must be a boolean")
			}
		default:
			continue
		}
		if err != nil {
			return nil, err
		}
		own = append(own, e)
	}
	if own == nil {
		return s, nil
	}
	b, err := encoding.AppendAny(nil, canonical(own))
	s.encoded = string(b)
	return s, err
}

// canonical sorts the entries of all maps in a valid selection, in place. Many clients encode a map in another order for each
// page, and each page would then miss its cursor and list everything again.
func canonical(v any) any {
	switch v := v.(type) {
	case encoding.Map:
		slices.SortStableFunc(v, func(a, b encoding.MapEntry) int { return strings.Compare(textOf(a.Key), textOf(b.Key)) })
		for _, e := range v {
			canonical(e.Value)
		}
	case []any:
		for _, e := range v {
			canonical(e)
		}
	}
	return v
}

func (s *selection) parseWhere(v any) error {
	list, ok := v.([]any)
	if !ok || len(s.where)+len(list) > maxTerms {
		return badRequest("'where' must be a list of at most %d conditions", maxTerms)
	}
	for i, entry := range list {
		c, ok := s.parseCondition(entry)
		if !ok {
			return badRequest("condition %d of 'where' must be a map with 'attributes' (a list of 1 to %d names), "+
				"either 'in' (a list of strings) or 'contains' (a list of at most %d strings) or 'topic' (a string of at most %d bytes), "+
				"and optionally 'not' (a boolean)", i+1, maxTerms, maxTerms, maxTopic)
		}
		s.where = append(s.where, c)
	}
	return nil
}

func (s *selection) parseCondition(v any) (c condition, ok bool) {
	entries, _ := v.(encoding.Map)
	var names, values []string
	tests := 0
	for _, e := range entries {
		switch key, _ := text(e.Key); key {
		case "attributes":
			names, ok = textList(e.Value)
		case "in":
			values, ok = textList(e.Value)
			slices.Sort(values)
			c.test = func(s string) bool { _, found := slices.BinarySearch(values, s); return found }
			tests++
		case "contains":
			values, ok = textList(e.Value)
			ok = ok && len(values) <= maxTerms
			c.test = containsAny(values)
			tests++
		case "topic":
			var topic string
			topic, ok = text(e.Value)
			ok = ok && len(topic) <= maxTopic
			c.test = func(key string) bool { return measure.Subscribes(key, topic) }
			tests++
		case "not":
			c.negated, ok = e.Value.(bool)
		default:
			ok = false
		}
		if !ok {
			return c, false
		}
	}
	if tests != 1 || len(names) == 0 || len(names) > maxTerms {
		return c, false
	}
	for _, name := range names {
		c.columns = append(c.columns, s.column(name))
	}
	return c, true
}

// maxTopic bounds the topic of a condition, in bytes. It is matched against each entity.
const maxTopic = 2 << 10

// containsAny returns a test that ignores case.
func containsAny(parts []string) func(string) bool {
	lower := make([][]byte, len(parts))
	for i, part := range parts {
		lower[i] = appendLower(nil, part)
	}
	var scratch []byte
	return func(s string) bool {
		scratch = appendLower(scratch[:0], s)
		return slices.ContainsFunc(lower, func(part []byte) bool { return bytes.Contains(scratch, part) })
	}
}

// appendLower appends strings.ToLower(s), for which ASCII text needs no allocation.
func appendLower(b []byte, s string) []byte {
	for i := range len(s) {
		c := s[i]
		if c >= utf8.RuneSelf {
			return append(b, strings.ToLower(s[i:])...)
		}
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		b = append(b, c)
	}
	return b
}

func (s *selection) parseOrder(v any) error {
	names, ok := textList(v)
	if !ok || len(s.order)+len(names) > maxTerms {
		return badRequest("'orderBy' must be a list of at most %d attribute names, with '-' before those that descend", maxTerms)
	}
	for _, name := range names {
		name, descending := strings.CutPrefix(name, "-")
		s.order = append(s.order, sortKey{s.column(name), descending})
	}
	return nil
}

func textList(v any) ([]string, bool) {
	list, ok := v.([]any)
	out := make([]string, len(list))
	for i := 0; ok && i < len(list); i++ {
		out[i], ok = text(list[i])
	}
	return out, ok
}

func (s *selection) column(name string) int {
	if !slices.Contains(s.names, name) {
		s.names = append(s.names, name)
	}
	return slices.Index(s.names, name)
}

func (c *condition) holds(textAt func(column int) string) bool {
	for _, column := range c.columns {
		if s := textAt(column); s != "" && c.test(s) {
			return !c.negated
		}
	}
	return c.negated
}

// matchedText returns the text that conditions test: the usual text of a number or a boolean, and otherwise textOf(v).
func matchedText(v any) string {
	switch v.(type) {
	case bool, int, int8, int16, int32, int64, uint8, uint16, uint32, uint64, float32, float64:
		return fmt.Sprint(v)
	}
	return textOf(v)
}

// textOf returns a string, or the strings of a list as one. Other values have no text.
func textOf(v any) string {
	if s, ok := text(v); ok {
		return s
	}
	list, _ := textList(v)
	return strings.Join(list, ", ")
}

// A candidate is an entry of a list with the attributes that the selection reads.
type candidate struct {
	index int32
	row   []any
}

func (s *selection) compare(a, b candidate) int {
	for _, key := range s.order {
		if c := key.compare(a.row[key.column], b.row[key.column]); c != 0 {
			return c
		}
	}
	return cmp.Compare(a.index, b.index)
}

// compare orders two values of the key's column. Ascending, true comes before false. Null and empty text come last in both
// directions.
func (k sortKey) compare(a, b any) int {
	m, x := sortValue(a)
	n, y := sortValue(b)
	if x == "" || y == "" {
		return cmp.Compare(len(y), len(x))
	}
	c := cmp.Compare(m, n)
	if c == 0 {
		c = schema.CompareNatural(x, y)
	}
	if k.descending {
		return -c
	}
	return c
}

// sortValue returns a number and a text, which is empty only if there is no value.
func sortValue(v any) (int64, string) {
	const numeric = "#"
	if n, ok := encoding.Integer(v); ok {
		return n, numeric
	}
	switch v {
	case true:
		return 0, numeric
	case false:
		return 1, numeric
	}
	return 0, textOf(v)
}

// filters reports whether the selection has to read the rows.
func (s *selection) filters() bool { return len(s.names) > 0 }

// apply returns the indexes of the selected entries in order, and how many entries match regardless of the limit. With a
// limit, it keeps only the limit plus one batch of rows in memory.
func (s *selection) apply(l *list) (indexes []int32, matched int) {
	var best []candidate
	full := false // best[s.limit-1] is the worst that can still be selected
	read := l.reader(s.names)
	for i := range l.len {
		row, ok := read(i)
		textAt := func(column int) string { return matchedText(row[column]) }
		if !ok || slices.ContainsFunc(s.where, func(c condition) bool { return !c.holds(textAt) }) {
			continue
		}
		matched++
		if full && s.compare(candidate{int32(i), row}, best[s.limit-1]) > 0 {
			continue
		}
		best = append(best, candidate{int32(i), slices.Clone(row)})
		if s.limit > 0 && len(best)-s.limit >= max(s.limit, sortBatch) {
			slices.SortFunc(best, s.compare)
			best = best[:s.limit]
			full = true
		}
	}
	slices.SortFunc(best, s.compare)
	indexes = make([]int32, s.limited(len(best)))
	for i := range indexes {
		indexes[i] = best[i].index
	}
	return indexes, matched
}

func (s *selection) limited(n int) int {
	if s.limit > 0 {
		return min(n, s.limit)
	}
	return n
}
