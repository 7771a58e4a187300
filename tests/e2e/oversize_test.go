package e2e

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	. "sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// Routers add annotations, so a message can outgrow maxMessageSize on its way. The messages around it are not affected,
// because no link between routers is closed.
func TestMessageThatOutgrowsTheLimitIsRefusedAlone(t *testing.T) {
	for _, route := range []string{"UC", "AV", "UV", "AC"} {
		for _, limit := range []int{2000, 100_000} {
			t.Run(fmt.Sprint(route, limit), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					m := tapMesh(t, sameOptions(bubble.Options{Limits: config.Limits{MaxMessageSize: uint64(limit)}}))
					in := m.Router(route[1:]).Receiver("worker", "q", 1000)
					m.Soon()
					out := tapSender(m, route[:1], "q")
					const marker = "small"
					for i := range uint32(20) {
						large := Message(make([]byte, limit-8-10*int(i)))
						for len(large) > 10_000 {
							part := Settled(0, 2*i)
							part.More = true
							out.Write(With(part, large[:10_000]))
							large = large[10_000:]
						}
						out.Write(With(Settled(0, 2*i), large), With(Settled(0, 2*i+1), Message([]byte(marker))))
					}
					small := 0
					for range 3 { // the pipe holds only a part of the large messages
						m.Soon()
						for _, f := range in.All("transfer") {
							if strings.HasSuffix(string(f.Payload), marker) {
								small++
							}
						}
					}
					if small != 20 {
						t.Errorf("%d of 20 small messages have arrived", small)
					}
					out.WantAnything()
				})
			})
		}
	}
}
