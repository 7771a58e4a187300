router: {id: front}
listener:
  - {host: 127.0.0.1, port: 5673}
connector:
  - {name: artemis, host: 127.0.0.1, port: 61616, role: route-container}
linkRoute:
  # Producers (in) and consumers (out) of the queues shop.*
  - {prefix: shop, direction: in, connection: artemis}
  - {prefix: shop, direction: out, connection: artemis}
  # The broker runs the transactions.
  - {prefix: $coordinator, direction: in, connection: artemis}
