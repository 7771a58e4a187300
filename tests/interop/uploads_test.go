package interop

import (
	"strconv"
	"testing"

	goamqp "github.com/Azure/go-amqp"

	"sluice/tests/harness"
	"sluice/tests/harness/uploads"
)

// Each receiver has one credit, like a worker that takes one large job at a time.
//
//ci:clients
func TestBrokenUpload(t *testing.T) {
	harness.SkipQuickRun(t, "routers as processes")
	for _, api := range []string{"blocking", "event"} {
		t.Run("proton-"+api, func(t *testing.T) { uploads.Test(t, uploads.Process(proton(t)[0], "proton/sizes.py", api)) })
	}
	t.Run("rhea", func(t *testing.T) { uploads.Test(t, uploads.Process(rhea(t)[0], "rhea/sizes.js")) })
	t.Run("go-amqp", func(t *testing.T) { uploads.Test(t, goSizes) })
}

func goSizes(t *testing.T, url, source string) <-chan string {
	r := dialGo(t, url, nil).receiver(source, &goamqp.ReceiverOptions{Credit: 1})
	sizes := make(chan string, 100)
	go func() {
		defer close(sizes)
		for {
			m, err := r.Receive(t.Context(), nil)
			if err != nil || r.AcceptMessage(t.Context(), m) != nil {
				return
			}
			sizes <- strconv.Itoa(len(m.GetData()))
		}
	}()
	return sizes
}
