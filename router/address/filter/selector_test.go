package filter

import (
	"math"
	"strings"
	"testing"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
)

func pairs(kv ...any) encoding.Map {
	m := encoding.Map{}
	for i := 0; i < len(kv); i += 2 {
		m = append(m, encoding.MapEntry{Key: kv[i], Value: kv[i+1]})
	}
	return m
}

func encode(t testing.TB, m messaging.Message) []byte {
	t.Helper()
	b, err := m.Append(nil)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func open(t testing.TB, msg messaging.Message) *Message {
	t.Helper()
	m := new(Message)
	if s := m.Reset(encode(t, msg), true); s != Ready {
		t.Fatalf("status %d", s)
	}
	return m
}

func withProperties(kv ...any) messaging.Message {
	return messaging.Message{ApplicationProperties: pairs(kv...)}
}

func mustParse(t testing.TB, f form, text string) *Filter {
	t.Helper()
	filter, err := parseText(f, text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return filter
}

var sample = messaging.Message{
	Header:             &messaging.Header{Durable: true, Priority: 7, HasPriority: true, DeliveryCount: 2},
	MessageAnnotations: pairs(amqp.Symbol("x-opt-note"), "n"),
	Properties: &messaging.Properties{
		MessageID: uint64(1), UserID: []byte("guest"), Subject: "car", CorrelationID: "c", ContentType: "text/plain",
		CreationTime: 1e11, HasCreationTime: true, GroupID: "g", GroupSequence: 3, HasGroupSequence: true,
	},
	ApplicationProperties: pairs(
		"T", true, "F", false, "s", "red", "s2", "rose", "two", "2", "quote", "it's", "empty", "", "nil", nil,
		"byte", int8(-8), "short", int16(-300), "i", int32(7), "l", int64(7), "f", float32(1.1), "d", 2.5, "nan", math.NaN(),
		"ubyte", uint8(200), "ushort", uint16(60000), "uint", uint32(4e9), "ulong", uint64(math.MaxUint64),
		"time", encoding.Timestamp(5), "sym", amqp.Symbol("red"), "bin", []byte{0xca, 0xfe}, "list", []any{int32(1)},
		"größe", "ä€😀", "$_1", true, "ın", true, "odd [name].x", true, "wild", `_a%\`, "lines", "a\nb", "amp", "&x", "JMS_own", true, "JMSXAppID", "app", `a"b`, int32(1)),
}

// A rule lists expressions, separated by semicolons, by their truth value.
type rule struct{ name, yes, no, unknown string }

func split(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ';' })
}

// checkTruth tells the three truth values apart by evaluating S and NOT (S),
// both as parsed and as another router decodes them.
func checkTruth(t *testing.T, f form, m *Message, s string, want truth) {
	t.Helper()
	for text, want := range map[string]truth{s: want, "NOT (" + s + ")": -want} {
		parsed := mustParse(t, f, text)
		for _, filter := range []*Filter{parsed, roundTrip(t, parsed)} {
			if got := filter.Match(m) == Matched; got != (want == isTrue) {
				t.Errorf("%s: matched = %v", text, got)
			}
		}
	}
}

func roundTrip(t *testing.T, f *Filter) *Filter {
	t.Helper()
	decoded, err := Decode(f.Key())
	if err != nil || decoded.Key() != f.Key() || decoded.String() != f.String() {
		t.Fatalf("%v decodes to %v, %v", f, decoded, err)
	}
	return decoded
}

func checkRules(t *testing.T, f form, rules []rule) {
	m := open(t, sample)
	for _, r := range rules {
		t.Run(r.name, func(t *testing.T) {
			for want, list := range map[truth]string{isTrue: r.yes, isFalse: r.no, isUnknown: r.unknown} {
				for _, s := range split(list) {
					checkTruth(t, f, m, s, want)
				}
			}
		})
	}
}

// The rules of Jakarta Messaging 3.8.1. U is absent from the sample.
var selectorRules = []rule{
	{"strings", `s = 'red'; quote = 'it''s'; empty = ''; größe = 'ä€😀'; wild = '_a%\'`, `s = 'RED'; s = 'red '`, ``},
	{"exact literals", `i = +7; byte = -8; 014 = 12; 0x1F = 31; 0xE - 1 = 13; 0b101 = 5; 7L = i; 1__000 = 1000; 0_7 = 7; 0xFFFFFFFFFFFFFFFFL = -1; -9223372036854775808 < 9223372036854775807`, `9007199254740993 = 9007199254740992`, ``},
	{"approximate literals", `7E3 = 7000; -57.9e2 = -5790; 7. = i; .5 = 5e-1; 7d = 7; 7F = 7; 09.5 = 9.5; 1_0.5 = 10.5; 0x1.4p1 = d; 0.0 = -0.0; 0e9 = 0; 4.9e-324 > 0`, `1.1f = 1.1`, ``},
	{"booleans", `TRUE; T; T = TRUE; F <> T; (i > 1) = T`, `FALSE; F; T = F`, `U; s; i; (U > 1) = T`},
	{"identifiers", `$_1; ın; JMS_own; JMSXAppID = 'app'; notes IS NULL`, ``, `S = 'red'; jmstype = 'car'`},
	{"quoted identifiers", `"s" = 'red'; "odd [name].x"; "T"AND"T"; "JMSType" = 'car'; "s" = "sym"; "a""b" = 1; "NOT" IS NULL; "" IS NULL; "s" IN ('red'); "s" LIKE 'r%'; -"i" = -7`, `s = "s2"`, `s = "red"; "S" = 'red'`},
	{"keywords ignore case", `tRuE and not false Or s is null; s like 'r%' escape '!'; i between 1 and 9; s in ('red')`, ``, ``},
	{"white space", "\ti\f=\r\n7 ;s='red'AND(i=7)", ``, ``},
	{"precedence", `T OR T AND F; NOT T OR T; NOT i = 8; 1 + 2 * 3 = 7; (1 + 2) * 3 = 9; 9 - 3 - 2 = 4; 8 / 4 / 2 = 1; 9 - (3 - 2) = 8; -i + 8 = 1; - -i = +i; 1 - -1 = 2; 14 / -i = -2`, `(T OR T) AND F; NOT F AND F`, ``},
	{"comparison", `i = l; i <> 8; i < 8; i <= 7; i > d; i >= 7.0; s <> s2; nan <> nan`, `i <> 7; i < 7; i <= 6; i > 7; i >= 8; nan = nan; nan < 1; nan >= 1`, `U = 1; 1 <> U; U < 1; U = U; nil = 1`},
	{"unlike types", ``, `two > 1; two = 2; two <> 2; T = 1; T <> 'true'; 1 = '1'; two + 1 = 3; two + 1 <> 3; -s = -s; list = 1; bin <> 'x'`, `s + U = 1`},
	{"no order of strings and booleans", ``, `s < s2; s >= s; T > F`, ``},
	{"numeric promotion", `7 / 2 = 3; -7 / 2 = -3; 7 / 2.0 = 3.5; byte * short = 2400; f = 1.1f; f * 2 = 2.2f; 16777217 = 16777216f; 2147483647 + 1 < 0; 2147483647 + 1L > 0; 2147483648 + 1 > 0; -2147483648 / -1 < 0; 9223372036854775807 + 1 < 0; d / 0 > 1e308`, `f = 1.1; 16777217 = 16777216d`, `i / 0 = 0; l / 0 <> 0; U + 1 = 1; -U = 1; 0 * U = 0`},
	{"BETWEEN", `i BETWEEN 7 AND 7; i + 1 BETWEEN d AND 2 * 4 AND T; i NOT BETWEEN 8 AND 9; i NOT BETWEEN U AND 6`, `i BETWEEN 9 AND 1; i NOT BETWEEN 7 AND 9; i BETWEEN U AND 6; s BETWEEN 1 AND 2; s NOT BETWEEN 1 AND 2`, `U BETWEEN 1 AND 2; U NOT BETWEEN 1 AND 2; i BETWEEN 1 AND U`},
	{"IN", `s IN ('a', 'red'); s NOT IN ('a'); i NOT IN ('7')`, `s IN ('a', ' red'); s NOT IN ('red'); i IN ('7')`, `U IN ('a'); U NOT IN ('a')`},
	{"LIKE", `s LIKE 'red'; s LIKE 'r%d'; s LIKE 're%d'; s LIKE 'r_d'; s LIKE '%e%'; empty LIKE '%%'; größe LIKE '___'; größe LIKE '%ä__'; lines LIKE 'a_b'; s NOT LIKE 'r'`, `s LIKE 're'; s LIKE 'R%'; s LIKE 're%ed'; s LIKE 'r.d'; empty LIKE '_'; s NOT LIKE '%'; i LIKE '7'`, `U LIKE '%'; U NOT LIKE '%'`},
	{"ESCAPE", `wild LIKE '\_%' ESCAPE '\'; wild LIKE '%\%\\' ESCAPE '\'; wild LIKE '%\'; wild LIKE '€_a%' ESCAPE '€'; wild LIKE '__%%_' ESCAPE '%'`, `s LIKE '\_%' ESCAPE '\'; s LIKE 'r!%' ESCAPE '!'`, ``},
	{"IS NULL", `U IS NULL; nil IS NULL; empty IS NOT NULL; list IS NOT NULL`, `s IS NULL; U IS NOT NULL`, ``},
	{"AND", `T AND T`, `T AND F; F AND T; F AND F; F AND U; U AND F`, `T AND U; U AND T; U AND U`},
	{"OR", `T OR T; T OR F; F OR T; T OR U; U OR T`, `F OR F`, `F OR U; U OR F; U OR U`},
	{"NOT", `NOT F; NOT NOT T`, `NOT T`, `NOT U`},
	{"header fields", `JMSDeliveryMode = 'PERSISTENT'; JMSPriority = 7; JMSTimestamp = 100000000000; JMSType = 'car'; JMSCorrelationID = 'c'; JMSXGroupID = 'g'; JMSXGroupSeq = 3; JMSXUserID = 'guest'; JMSXDeliveryCount = 3`, `JMSDeliveryMode = 2`, ``},
	{"AMQP types", `ubyte = 200; ushort = 60000; uint = 4000000000; ulong > 9223372036854775807; time = 5; sym = s`, `ulong = -1`, ``},
}

var sqlRules = []rule{
	{"fields", `h.priority = 7; header.durable; p.group_id = 'g'; properties.content_type LIKE 'text/%'; p.message_id = 1; a.i = 7; application_properties.T; [odd [[name]].x] AND [T]; a.[s] = s; p.reply_to IS NULL`, `h.first_acquirer`, `JMSType = 'car'; h.ttl > 0`},
	{"literals", `s = "red"; "a""b" = 'a"b'; bin = 0xCAfe; 014 = 14; ulong = 18446744073709551615; d BETWEEN .5 AND 3.`, `0x10 = 16; ulong = 18446744073709551614`, ``},
	{"comparison", `i != 8; two <> 2; s < s2; s >= 'red'; i IN (1, 3 + 4); i + U IS NULL`, `two = 2; two > 1; 1 IN (i, l)`, `U != 1; i LIKE '7'; i IN (1, U)`},
	{"arithmetic", `7 / 2 = 3.5; i % 4 = 3; -7 % 4 = -3; 7 % -4 = 3; ulong % 10 = 5; 2147483647 + i > 0; 9223372036854775807 * 2 > 0; 9223372036854775807 - 1 <> 9223372036854775807`, ``, `i % 0 = 0; d / 0 > 0; d % 2 = 0.5; s + 1 = 1`},
	{"case", `UPPER(s) = 'RED'; lower('RÄD') = 'räd'; UPPER(größe) LIKE 'Ä€_'; LOWER(UPPER(sym)) = s; UPPER(s) < UPPER(s2); LOWER(empty) = ''`, `UPPER(s) = s`, `LOWER(U) = ''; UPPER(i) = '7'; LOWER(bin) = ''`},
	{"substrings", `LEFT(s, 2) = 're'; LEFT(s, 0) = ''; LEFT(s, ulong) = s; RIGHT(größe, 2) = '€😀'; RIGHT(s, i) = s; SUBSTRING(größe, 2, 1) = '€'; SUBSTRING(s, 1 + 1, 9) = 'ed'; SUBSTRING(s, 4, 1) = ''`, `LEFT(s, 1) = s`, `LEFT(s, byte) = ''; LEFT(s, d) = ''; RIGHT(s, U) = ''; SUBSTRING(s, 0, 1) = ''`},
	{"concatenation", `s + s2 = 'redrose'; s + '-' + sym = 'red-red'; UPPER(s) + (UPPER(s2) + s) = 'REDROSEred'; s + s2 LIKE '%dr%'; i + l = 14`, `s + two = s`, `s + U = s; s + i = s; s - s = s; bin + bin = bin`},
	{"EXISTS", `EXISTS(s); exists(nil); EXISTS(a.[odd [[name]].x]); EXISTS(p.subject); EXISTS(h.priority)`, `EXISTS(U); EXISTS(p.reply_to); EXISTS(h.ttl)`, ``},
	{"DATE", `time = DATE('1970-01-01T00:00:00.005Z'); DATE('1970-01-02') = 86400000; DATE('1970-01-01T01:00+01:00') = 0; p.creation_time < DATE('1974-01-01T00:00:00')`, ``, ``},
	{"UTC", `p.creation_time < UTC() - 1000; utc() = UTC()`, ``, `UTC > 0`},
}

func TestSelectorRules(t *testing.T) { checkRules(t, formSelector, selectorRules) }
func TestSQLRules(t *testing.T)      { checkRules(t, formSQL, sqlRules) }

func TestAbsentHeaderFields(t *testing.T) {
	for _, msg := range []messaging.Message{{}, {Header: &messaging.Header{DeliveryCount: 1}, Properties: &messaging.Properties{ReplyToGroupID: "g"}}} {
		for _, s := range split(`JMSDeliveryMode = 'NON_PERSISTENT'; JMSPriority = 4; JMSTimestamp = 0; JMSType IS NULL; JMSMessageID IS NULL; JMSCorrelationID IS NULL; JMSXGroupSeq IS NULL; JMSXUserID IS NULL`) {
			checkTruth(t, formSelector, open(t, msg), s, isTrue)
		}
	}
}

func TestIDs(t *testing.T) {
	var m Message // reused, so that a stale id would show
	for want, id := range map[string]any{
		"ID:a":                               "ID:a",
		"ID:AMQP_NO_PREFIX:a":                "a",
		"ID:AMQP_STRING:ID:AMQP_ULONG:1":     "ID:AMQP_ULONG:1",
		"ID:AMQP_ULONG:18446744073709551615": uint64(math.MaxUint64),
		"ID:AMQP_BINARY:0AFF":                []byte{10, 255},
		"ID:AMQP_UUID:ab000000-0100-0000-0000-0000000000cd": encoding.UUID{0: 0xab, 4: 1, 15: 0xcd},
	} {
		m.Reset(encode(t, messaging.Message{Properties: &messaging.Properties{MessageID: id, CorrelationID: id}}), true)
		checkTruth(t, formSelector, &m, "JMSMessageID = '"+want+"'", isTrue)
		checkTruth(t, formSelector, &m, "JMSCorrelationID = '"+strings.TrimPrefix(want, idNoPrefix)+"'", isTrue)
	}
}

// The caret marks the position that the error must name.
var mistakes = map[form]string{
	formSelector: `a =^; a = ^'x; ä = 'ö' ^b; (a = 1^; a = 1^); ^= 1; a ^== 1; a ^!= 1; a = ^"x; a IN (^"x"); a LIKE ^"x"; ^"JMSReplyTo" = 1; "a" ^"b"; ^x-y IN ('a'); a ^% 2 = 0; a^.b = 1; ^[a] = 1; a ^&& b; a = 1 ^= 2;` +
		`^1; ^'a'; ^a + 1; a AND ^1; ^1 OR a; NOT ^'a'; a + ^'x' = 1; ^TRUE * 2 = 1; -^'a' = 1; a > ^'x'; ^TRUE < a; a BETWEEN ^'a' AND 'b';` +
		`a = ^NULL; ^and = 1; ^escape = 1; a IS ^1; ^1 IS NULL; a NOT ^NULL; a BETWEEN 1 ^OR 2; a IN (^); a IN (^1); a IN ('a',^); ^'a' IN ('a');` +
		`a LIKE ^b; ^'a' LIKE 'a'; a LIKE 'a' ESCAPE ^''; a LIKE 'a' ESCAPE ^'ab'; a LIKE ^'a!' ESCAPE '!'; UTC^() > 1; a /^* b */; ^JMSExpiration > 0;` +
		`a = ^9223372036854775808; a = -^9223372036854775809; a = ^1e309; a = ^1e-400; a = ^1e39f; a = ^08; a = ^0x; a = ^0o7; a = ^1_; a = ^1e; a = ^1.2.3; a = ^1.0L; a = ^1x`,
	formSQL: `^p.colour = 1; ^h.subject = 1; ^m.x = 1; ^a.b.c = 1; ^a. = 1; ^[a = 1; a = ^0xABC; a = ^1L; a = -^0x01; ^TRIM(a) = 'a'; UTC(^1) > 1; ^UTC(); a > ^TRUE`,
}

func TestErrorPositions(t *testing.T) {
	for f, list := range mistakes {
		for _, s := range split(list) {
			before, after, _ := strings.Cut(s, "^")
			if _, err := parseText(f, before+after); err == nil || err.Pos != len([]rune(before))+1 || err.AMQP().Condition != amqp.CondInvalidField {
				t.Errorf("%s: %v", s, err)
			}
		}
	}
}
