package messagecmd

import (
	"bytes"
	"strings"
	"testing"

	goamqp "github.com/Azure/go-amqp"

	"sluice/cmd/internal/client"
)

func TestPeerTextIsEscapedExceptInPipedBodies(t *testing.T) {
	const text = "=\x1b[2J\u009b\u202e\r"
	show := func(format string, terminal bool) string {
		var b bytes.Buffer
		r := reporter{format: format, escape: terminal, stdout: &lineWriter{w: &b}}
		if err := r.printOrRelease(t.Context(), nil, client.Received{Message: &goamqp.Message{Value: text}}); err != nil {
			t.Fatal(err)
		}
		return b.String()
	}
	if got := show("", false); got != text+"\n" {
		t.Errorf("piped body: %q", got)
	}
	outputs := []string{show("", true), show("json", false), show("yaml", false), client.Describe(&goamqp.Error{Condition: text, Description: text})}
	for _, got := range outputs {
		if strings.ContainsAny(got, "\x1b\u009b\u202e\r") || !strings.Contains(got, `\u202e`) {
			t.Errorf("got %q", got)
		}
	}
}
