replicas: 40
maxReplicas: 60
resources:
  limits:
    cpu: 4
    memory: 8Gi
users:
  secretName: sluice-users
tls:
  secretName: sluice-tls
mesh:
  secretName: sluice-mesh
