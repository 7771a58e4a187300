router: {id: front}
listener:
  - {host: 127.0.0.1, port: 5673}
connector:
  - name: rabbit
    host: 127.0.0.1
    port: 5672
    hostname: vhost:sluice-recipe
    role: route-container
    saslUsername: guest
    saslPassword: env:RABBITMQ_PASSWORD

# A waypoint: messages to "orders" go out to the queue, and come back in for receivers.
address:
  - {prefix: orders, waypoint: true}
autoLink:
  - {address: orders, direction: out, connection: rabbit, externalAddress: /queues/orders}
  - {address: orders, direction: in, connection: rabbit, externalAddress: /queues/orders}

# Link routes: senders (in) and receivers (out) reach any queue as /queues/NAME.
linkRoute:
  - {prefix: queues, direction: in, connection: rabbit}
  - {prefix: queues, direction: out, connection: rabbit}
