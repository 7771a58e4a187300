package policy

import (
	"fmt"
	"testing"

	"sluice/amqp"
	"sluice/router/access"
	"sluice/router/control/config"
)

// Rules change while one user has many connections. No other connection is let in meanwhile.
func BenchmarkLoad(b *testing.B) {
	for _, n := range []int{1000, 10_000, 50_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			vhost := config.Vhost{Hostname: "$default", MaxConnections: n, PerUser: n, PerHost: n, Groups: []config.Group{groupOf("all", "*")}}
			book, k, err := begin(&config.Config{Policy: config.Policy{Enabled: true, DefaultVhost: "$default"}, Vhosts: []config.Vhost{vhost}})
			if err != nil {
				b.Fatal(err)
			}
			for i := range n {
				if _, refused, why := k.Open(Caller{User: "a", Host: ip("::1")}, fmt.Sprint("[::1]:", i), func(*access.Rights, *amqp.Error) {}); refused != nil {
					b.Fatal(why)
				}
			}
			for b.Loop() {
				if err := book.SetVhost(vhost); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
