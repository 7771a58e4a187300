mesh:
  tls: true
users:
  secretName: sluice-users
tls:
  secretName: sluice-tls
config: |
  policy {
      enableVhostPolicy: yes
  }
  vhost {
      hostname: $default
      groups: {
          senders: {
              users: alice
              remoteHosts: *
              targets: orders
          }
      }
  }
