package management

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	goamqp "github.com/Azure/go-amqp"
)

func TestJSONPassesOnAReadError(t *testing.T) {
	if _, err := JSON(iotest.ErrReader(io.ErrClosedPipe)); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("got %v", err)
	}
}

func TestNumberBeyondFloatStaysText(t *testing.T) {
	if got, err := JSON(strings.NewReader("1e999")); got != "1e999" || err != nil {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestReplyWithoutProperties(t *testing.T) {
	m := new(goamqp.Message)
	if _, err := reply(m); err == nil || !strings.Contains(err.Error(), "no statusCode") || correlationOf(m) != "" {
		t.Errorf("got %v, and the correlation ID %q", err, correlationOf(m))
	}
}

func TestRowThatIsNoList(t *testing.T) {
	if p, err := page(map[string]any{"results": []any{"text"}}); err == nil {
		t.Errorf("got %+v", p)
	}
}
