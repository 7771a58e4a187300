address:
  - {prefix: events, distribution: topic}
  - {pattern: "$share/billing/events/#", messageGroups: true}
  - {pattern: "$share/audit/events/#"}
user:
  - {name: north-scanner, password: secret}
  - {name: south-scanner, password: secret}
policy: {enableVhostPolicy: true}
vhost:
  - hostname: $default
    groups:
      scanners: {users: "north-scanner, south-scanner", remoteHosts: "*", targets: "events/*", maxMessagesPerSecond: 100, requireUserId: true}
      depots: {users: "north, south", remoteHosts: "*", targets: "events/${user}, _topo/*", allowDynamicSource: true, allowAnonymousSender: true}
      services: {users: anonymous, remoteHosts: 127.0.0.1, sources: "events, events/*", targets: "$management, _topo/*, _edge/*", allowDynamicSource: true}
