monitoring:
  podMonitor: true
  alerts: true
  labels:
    release: prometheus
users:
  secretName: sluice-users
mesh:
  secretName: sluice-mesh
