replicas: 1
users:
  secretName: sluice-users
mesh:
  secretName: sluice-mesh
