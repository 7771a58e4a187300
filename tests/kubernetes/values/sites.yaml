mesh:
  site: west
  join:
    secretName: sluice-tokens
    clients: true
    extraArgs: [--via=rome.example.com]
    storage: {className: fast, size: 100Mi}
  peers:
    paris: {host: paris.example.com}
users:
  secretName: sluice-users
secrets: [proxy]
initContainers:
  - {name: own, image: own}
podSecurityContext:
  fsGroup: null
