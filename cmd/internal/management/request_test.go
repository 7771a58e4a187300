package management

import (
	"fmt"
	"math"
	"strings"
	"testing"

	goamqp "github.com/Azure/go-amqp"
)

func TestRequestWithoutAnEntityGoesToTheAgent(t *testing.T) {
	for _, c := range []struct {
		request Request
		want    string
	}{
		{Request{}, "map[name:self operation:READ type:org.amqp.management]"},
		{Request{Type: "t"}, "map[operation:READ type:t]"},
		{Request{Name: "n"}, "map[name:n operation:READ]"},
		{Request{Identity: "i"}, "map[identity:i operation:READ]"},
	} {
		c.request.Operation = "READ"
		if got := fmt.Sprint(c.request.message("replies", "1").ApplicationProperties); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestStatusCodesOfSuccess(t *testing.T) {
	for code, want := range map[int32]string{199: "199 text", 200: "<nil>", 299: "<nil>", 300: "300 Multiple Choices: text"} {
		_, err := reply(&goamqp.Message{ApplicationProperties: map[string]any{"statusCode": code, "statusDescription": "text"}})
		if fmt.Sprint(err) != want {
			t.Errorf("%d: got %v, want %s", code, err, want)
		}
	}
}

func TestRowsOmittedByALimit(t *testing.T) {
	for _, c := range []struct {
		top     int
		matched any
		want    int
	}{
		{3, int64(10), 7},
		{0, int64(10), 0},
		{20, int64(10), 0},
		{3, nil, 0},
	} {
		var p Page
		s := Selection{Top: c.top}
		s.report(&p, map[string]any{"matched": c.matched})
		if p.Omitted != c.want {
			t.Errorf("%+v: got %d", c, p.Omitted)
		}
	}
}

func TestInfinityBecomesText(t *testing.T) {
	for in, want := range map[float64]any{1.5: 1.5, math.Inf(1): "+Inf", math.Inf(-1): "-Inf"} {
		if got := Plain(in); got != want {
			t.Errorf("%v: got %#v", in, got)
		}
	}
}

func TestOnlySpacesOutsideStringsAreReplaced(t *testing.T) {
	for in, want := range map[string]string{"\u00a01": " 1", "\"\u00a0\"": "\"\u00a0\"", "\u00e91": "\u00e91"} {
		if got := plainSpaces(in); got != want {
			t.Errorf("%q: got %q, want %q", in, got, want)
		}
	}
}

func TestOnlyLongerIDsGetASuggestion(t *testing.T) {
	for id, want := range map[string]bool{"ro": false, "roe": true} {
		u := Unknown{Kind: "router", ID: id, Known: []string{"rom"}}
		if got := strings.HasSuffix(u.Error(), "; did you mean rom?"); got != want {
			t.Errorf("got %q", u.Error())
		}
	}
}
