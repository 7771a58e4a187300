# Many devices send small messages, a few services receive them. The newest
# values matter more than all values.
router:
  id: telemetry
  mode: standalone
  memoryLimit: 1Gi

listener:
  - name: devices
    host: 0.0.0.0
    port: amqp
    allowInsecure: yes
    # Devices have one session and a link or two.
    maxSessions: 4
    maxLinks: 16
    idleTimeoutSeconds: 120
    sessionBytes: 256Ki
    linkBytes: 128Ki
    maxMessageSize: 1Mi
  - name: services
    host: 127.0.0.1
    port: 5673
    linkCapacity: 1000
  - host: 127.0.0.1
    port: 8672
    http: yes

address:
  # Each value goes to one of the services that receive from exactly its address, such as telemetry/paris.
  - pattern: telemetry/#
    distribution: balanced
    waitingHighCount: 50000
    waitingLowCount: 25000
    # A service that hangs does not keep values for ever.
    unsettledTimeoutSeconds: 30
  # Alarms go to all who listen, and unlike at a topic their senders wait
  # until somebody does. Who does not keep up for five seconds misses
  # one rather than delaying it for the others.
  - prefix: alarms
    distribution: multicast
    multicastPatienceSeconds: 5
  - prefix: commands
    distribution: closest

log:
  - {module: DEFAULT, enable: notice+}
  - {module: CONN_MGR, enable: info+}
