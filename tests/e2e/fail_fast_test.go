package e2e

import (
	"fmt"
	"testing"
	"time"

	. "sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

func TestWithoutReceiver_Release(t *testing.T) {
	for _, distribution := range []config.Distribution{config.Balanced, config.Closest, config.Multicast} {
		for _, fallback := range []bool{false, true} {
			a := config.DefaultAddress()
			a.Prefix, a.Distribution, a.Fallback, a.WithoutReceiver = "rpc", distribution, fallback, "release"
			t.Run(fmt.Sprintf("%s/fallback=%t", distribution, fallback), func(t *testing.T) {
				o := bubble.Options{Addresses: []config.Address{a}}
				if testing.Short() {
					way(t, o, map[bool]string{false: "E-E", true: "E-B"}[fallback], failsFast)
				} else {
					ways(t, o, failsFast)
				}
			})
		}
	}
}

func failsFast(n *network, from, to *bubble.Router) {
	service := jmsClient(to, "service")
	service.Write(Receiving("requests", 0, "rpc"), Flow(0, 0, 10))
	first := publishOn(from.Connect("first"), "rpc")
	first.send(false, addressedTo("rpc")...)
	service.Until("a new sender finds the service", "transfer")
	service.Write(Accept(0), Detach(0, true)) // like a polling consumer
	first.Until("", "disposition first=0 settled state=accepted")

	second := publishOn(from.Connect("second"), "rpc")
	began := time.Now()
	for id := range 300 { // more than its first credit
		second.send(false, addressedTo("rpc")...)
		second.Until("", fmt.Sprintf("disposition first=%d settled state=released", id))
	}
	if waited := time.Since(began); waited >= time.Second {
		n.T.Errorf("the messages have waited %v for the service to come back", waited)
	}
	first.send(true, addressedTo("rpc")...)
	wait(1)
	wantDrops(n, from, 1, 0)
}
