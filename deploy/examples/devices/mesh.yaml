address:
  # Every subscriber gets each reading. One that holds up the devices for 5 s is skipped.
  - {prefix: telemetry, distribution: topic, multicastPatienceSeconds: 5}
policy: {enableVhostPolicy: true}
vhost:
  - hostname: $default
    groups:
      # ${user} is the name in the device's certificate.
      devices:
        users: "*"
        remoteHosts: "*"
        targets: telemetry/${user}/*
        sources: commands/${user}
      # Programs on the router's machine, including "sluice stat".
      backend:
        users: anonymous
        remoteHosts: 127.0.0.1
        sources: telemetry, telemetry/*
        targets: commands/*, $management, _topo/*
        allowDynamicSource: true
