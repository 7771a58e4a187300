router:
  mode: standalone
  id: R1
  default-distribution: closest
  memoryLimit: 512Mi
  shutdownTimeoutSeconds: 3
  metadata: "a value with: colons, and blanks"
listener:
  - name: clients
    host: "::1"
    port: amqp
    saslMechanisms: ANONYMOUS plain
    maxFrameSize: 100
    idleTimeoutSeconds: 0
    linkCapacity: 50
    sessionBytes: 1Mi
    trace: on
    openProperties:
      site: north
      n: 1
      nested: {a: [true, null]}
  - {host: localhost, port: 8080, http: yes, metrics: false}
connector:
  name: broker
  host: broker.example.com
  port: amqps
  role: route-container
  saslUsername: u
  saslPassword: pass:secret # this is no part of it
  verifyHostname: no
  allowInsecure: yes
  stripAnnotations: no
address:
  - prefix: /orders/
    distribution: balanced
    redeliver: yes
    unsettledTimeoutSeconds: 5
  - pattern: "news.#"
    distribution: multicast
    multicastPatienceSeconds: 2
    waitingHighBytes: 1M
    waitingLowBytes: 500k
log: {module: DEFAULT, enable: warning+, includeSource: true, outputFile: stdout}
