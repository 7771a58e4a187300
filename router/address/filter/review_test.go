package filter

import (
	"strings"
	"testing"
)

var likelyMistakes = []struct {
	form        form
	text, right string // right is empty, and certain false, if there is no mistake
	certain     bool
}{
	{formSelector, `x-tenant = 'a'`, `"x-tenant" = 'a'`, true},
	{formSelector, `k = 1 OR (x - b3 - sampled = TRUE)`, `"x-b3-sampled" = TRUE`, true},
	{formSelector, `retry-count > 3`, `"retry-count" > 3`, false},
	{formSelector, `retry-count BETWEEN 1 AND 3`, `"retry-count" BETWEEN 1`, false},
	{formSelector, `'x-tenant' = 'a'`, `"x-tenant" = 'a'`, true},
	{formSelector, `'say "a"' <> 5`, `"say ""a""" <> 5`, true},
	{formSelector, `'colour'='red'`, `colour='red'`, true},
	{formSelector, `'not' = TRUE`, `"not" = TRUE`, true},
	{formSelector, `colour = "red"`, `colour = 'red'`, false},
	{formSelector, `"x-tenant" = "it's"`, `"x-tenant" = 'it''s'`, false},
	{formSelector, `"red" = colour`, `'red' = colour`, false},
	{formSelector, `colour <> red`, `colour <> 'red'`, false},
	{formSelector, `region = eu-west-1`, `region = 'eu-west-1'`, false},
	{formSelector, `day = 2030-01-31`, `day = '2030-01-31'`, false},
	{formSelector, `colour = red AND x-y = 'a'`, `"x-y" = 'a'`, true},
	{formSelector, `JMSCorrelationId = 'c'`, `JMSCorrelationID = 'c'`, false},
	{formSelector, `JMSCorrelationID = 17`, `JMSCorrelationID = '17'`, true},
	{formSelector, `JMSType > 17`, `JMSType = '17'`, true},
	{formSelector, `JMSDeliveryMode = 2`, `JMSDeliveryMode = 'PERSISTENT'`, true},
	{formSelector, `JMSDeliveryMode = 'non_persistent'`, `JMSDeliveryMode = 'NON_PERSISTENT'`, true},
	{formSelector, `JMSMessageID = 'm1'`, `JMSMessageID = 'ID:AMQP_NO_PREFIX:m1'`, true},
	{formSelector, `JMSPriority = '4'`, `JMSPriority = 4`, true},
	{formSelector, `name NOT LIKE 'a*.?'`, `name NOT LIKE 'a%._'`, false},
	{formSelector, `name = 'a%'`, `name LIKE 'a%'`, false},
	{formSelector, `n BETWEEN 9 AND 1.5`, `n BETWEEN 1.5 AND 9`, true},
	{formSelector, `c = 'a' and c = 'b'`, `c = 'a' OR c = 'b'`, false},
	{formSelector, `zip = 01234`, `1234`, false},
	{formSelector, `n = 1 -- note`, `1`, false},
	{formSQL, `a.x-tenant IN ('a')`, `[x-tenant] IN`, false},
	{formSQL, `x-tenant LIKE 'a%'`, `[x-tenant] LIKE 'a%'`, true},
	{formSQL, `"x[0]" = 'a'`, `[x[[0]]] = 'a'`, true},
	{formSQL, `'k' IS NULL`, `k IS`, true},
	{formSQL, `JMSType = 'car'`, `p.subject = 'car'`, false},
	{formSQL, `h.priority > '4'`, `h.priority > 4`, true},
	{formSQL, `p.creation_time > CURRENT_TIMESTAMP - 5`, `UTC()`, false},
	{formSelector, `first + last = 'ab'`, ``, true},
	{formSelector, `'ab' = a + b`, ``, true},
	{formSelector, `(a + b) NOT BETWEEN 1 AND 2 AND 'a' = 5 AND 'b' = 6`, `a = 5`, true},
	{formSelector, `region = eu-west`, `region = 'eu-west'`, false},
	{formSelector, `"x-tenant" = acme`, `"x-tenant" = 'acme'`, false},
	{formSelector, `JMSDeliveryMode = 1`, `JMSDeliveryMode = 'NON_PERSISTENT'`, true},
	{formSelector, `JMSDeliveryMode = FALSE`, `JMSDeliveryMode = 'NON_PERSISTENT'`, true},
	{formSelector, `name = '%a'`, `name LIKE '%a'`, false},
	{formSQL, `p.subject > 17`, `p.subject > '17'`, true},
	{formSelector, `JMSDeliveryMode = 'NON_PERSISTENT' AND c = 'a' AND c = 'a' AND d = 1 AND d = e + 1`, ``, false},
	{formSelector, `n = 1 --2`, ``, false},
	{formSelector, `n = 1 --a + 2`, ``, false},

	{formSelector, `"x-tenant" = 'a' AND 'b' = c AND 1 = 1 AND 'a' = 'a'`, ``, false},
	{formSelector, `high - low > 3 AND n-1 > 3 AND m = n-1 AND (a-b) * 2 > 1 AND low < high AND a = b + 1`, ``, false},
	{formSelector, `JMSMessageID = 'ID:1' AND JMSDeliveryMode <> 'PERSISTENT' AND c = JMSType AND JMSMessageID LIKE '%1'`, ``, false},
	{formSelector, `s LIKE '%*' AND load = '100%' AND n BETWEEN 9 AND 1 + 20 AND k = 07 AND d = 0.5 AND e = 1 AND f = 2`, ``, false},
	{formSQL, `colour = "red" AND k = p.subject AND [a] = [b] AND n = 014 AND 'x' IN (a, b) AND p.correlation_id = 1 AND a + b = 3 AND [inf] = 1`, ``, false},
}

// checkAdvice checks that an expression stays legal when its mistake is corrected.
func checkAdvice(t *testing.T, f form, text string) *Mistake {
	t.Helper()
	r, _ := Compile(filterSet(t, f, text))
	m := r.Mistake
	if m == nil || m.Right == "" {
		return m
	}
	var err *Error
	for at := range len(text) {
		if rest, ok := strings.CutPrefix(text[at:], m.Wrong); ok {
			if _, err = parseText(f, text[:at]+" "+m.Right+" "+rest); err == nil || err.Limit {
				return m
			}
		}
	}
	t.Fatalf("%s: %+v gives %v", text, m, err)
	return nil
}

func TestLikelyMistakes(t *testing.T) {
	for _, c := range likelyMistakes {
		r, err := Compile(filterSet(t, c.form, c.text))
		if err != nil || r.Filter.Key() != mustParse(t, c.form, c.text).Key() {
			t.Errorf("%s does not compile as it is written: %v", c.text, err)
		}
		switch m := checkAdvice(t, c.form, c.text); {
		case m == nil && c.right == "" && !c.certain:
		case m == nil || m.Right != c.right || m.Certain != c.certain:
			t.Errorf("%s: %+v, want %s", c.text, m, c.right)
		}
	}
}

func TestAdviceIsLegal(t *testing.T) {
	g := newGenerator(6)
	for range rounds(3000) {
		checkAdvice(t, formSelector, g.condition(2).text)
		checkAdvice(t, formSQL, sqlGenerator{g}.condition(2).text)
	}
}

func TestUnsupportedSQLIsRefused(t *testing.T) {
	for reason, list := range map[string]string{
		"INF and NAN":  `d < ^INF; d = ^NaN; d > -^inf`,
		"concatenate":  `a ^|| b = c`,
		"a string":     `a + '!' + ^1 = b; LOWER(^1) = a; LEFT(^a * 2, 1) = b; DATE(^a) = b`,
		"numbers":      `a - ^'!' = b; 2 * ^LOWER(a) = b; -^(a + 'x') = b; LEFT(a, ^UPPER(b)) = c`,
		"integer":      `LEFT(a, ^-1) = b; SUBSTRING(a, 1, ^1.5) = b`,
		"condition":    `^a + b; ^LOWER(a)`,
		"language tag": `LOWER(a^, 'tr') = b`,
		"needs a name": `EXISTS(^1)`,
		"2030-01-31":   `t > DATE(^'31.1.2030')`,
		"function":     `^TRIM(a) = 'a'`,
		"annotations":  `^m.key = 1; ^message_annotations.[x-opt-k] = 1; ^d.key = 1; ^footer.key = 1`,
		"elements":     `list^[0] = 1`,
		"[brackets]":   `^a.map.key = 1; ^sys.Label = 'a'`,
		"p.reply_to":   `^p.reply-to = 'a'`,
	} {
		for _, s := range split(list) {
			before, after, _ := strings.Cut(s, "^")
			if _, err := Compile(filterSet(t, formSQL, before+after)); err == nil || err.Pos != len(before)+1 || !strings.Contains(err.Error(), reason) {
				t.Errorf("%s: %v", s, err)
			}
		}
	}
	// Routers of the first release announce such filters for their clients.
	if _, err := Decode(mustParse(t, formSQL, "inf = 1 AND a + b = 'x'").Key()); err != nil {
		t.Error(err)
	}
}

func TestRefusalsNameTheSpelling(t *testing.T) {
	for text, want := range map[string]string{
		`p.subject = 'a'`: "JMSType", `zip = 08540`: "octal",
		`event.type = 'a'`: `"event.type"`, `cloudEvents:type = 'a'`: `"event.type"`, "`a` = 1": `"event.type"`, `[a] = 1`: `"event.type"`,
		`x-tenant LIKE 'a%'`: `"x-tenant"`, `a IN ("x")`: "single quotes", `a = ‘x’`: "single quotes", `a && b`: "AND", `a || b`: "OR", `!a`: "NOT",
	} {
		if _, err := ParseSelector(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestPortable(t *testing.T) {
	for text, in := range map[string]form{
		`a = 1 OR "b" = 1`: formSelector, `LOWER(a) = b`: formSQL, `EXISTS(a)`: formSQL, `a + '' = b`: formSQL, `a > DATE('2030-01-01')`: formSQL,
	} {
		if f := mustParse(t, in, text); f.Portable() || roundTrip(t, f).Portable() {
			t.Errorf("%v is portable", f)
		}
	}
	for _, f := range []*Filter{nil, mustParse(t, formSQL, `a + b < UTC()`), mustParse(t, formSelector, `a = '"b"'`), mustParse(t, formSQL, `[a-b] = "b"`)} {
		if !f.Portable() {
			t.Errorf("%v is not portable", f)
		}
	}
}
