replicas: 1
users:
  secretName: sluice-users
tls:
  secretName: sluice-tls
mesh:
  secretName: sluice-mesh
