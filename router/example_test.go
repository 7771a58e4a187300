package router_test

import (
	"context"
	"fmt"
	"log"

	"github.com/Azure/go-amqp"

	"sluice/router"
	"sluice/router/control/config"
)

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

// Start a router on a free port, and send a message through it.
func Example() {
	r, err := router.Start(router.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer r.Close() //nolint:errcheck

	ctx := context.Background()
	session := must(must(amqp.Dial(ctx, r.URL(), nil)).NewSession(ctx, nil))
	receiver := must(session.NewReceiver(ctx, "greetings", &amqp.ReceiverOptions{Credit: 100}))
	sender := must(session.NewSender(ctx, "greetings", nil))
	if err := sender.Send(ctx, amqp.NewMessage([]byte("hello")), &amqp.SendOptions{Settled: true}); err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s\n", must(receiver.Receive(ctx, nil)).GetData())
	// Output: hello
}

// Configure a router in the syntax of its files, and change it while it runs.
func ExampleRouter_Reload() {
	parse := func(yaml string) *config.Config {
		c, problems := config.LoadText("router.yaml", yaml, config.Options{ID: "embedded"})
		return must(c, problems.Err())
	}
	const listener = "listener: {host: 127.0.0.1, port: 0}\n"
	r := must(router.Start(router.Options{Config: parse(listener)}))
	defer r.Close() //nolint:errcheck

	fmt.Println(must(r.Reload(parse(listener + "address: {prefix: news, distribution: multicast}"))).Applied)
	// Output: [addresses: 1 added]
}
