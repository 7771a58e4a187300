monitoring:
  podMonitor: true
  alerts: true
  labels:
    release: prometheus
users:
  secretName: sluice-users
tls:
  secretName: sluice-tls
mesh:
  secretName: sluice-mesh
