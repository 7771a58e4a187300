mesh:
  tls: true
edge:
  replicas: 2
  config: |
    address {
        prefix: telemetry
        distribution: multicast
    }
users:
  secretName: sluice-users
tls:
  secretName: sluice-tls
