config: |
  connector {
      name: rabbit
      role: route-container
      host: rabbit.example.com
      port: 5672
      saslUsername: sluice
      saslPassword: ${RABBIT_PASSWORD}
      allowInsecure: yes
  }
  linkRoute {
      prefix: queues
      direction: in
      connection: rabbit
  }
  linkRoute {
      prefix: queues
      direction: out
      connection: rabbit
  }
env:
  - name: RABBIT_PASSWORD
    valueFrom:
      secretKeyRef:
        name: rabbit
        key: password
secrets: [rabbit]
users:
  secretName: sluice-users
tls:
  secretName: sluice-tls
mesh:
  secretName: sluice-mesh
