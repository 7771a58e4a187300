users:
  secretName: sluice-users
tls:
  secretName: sluice-tls
test:
  secretName: sluice-test
mesh:
  secretName: sluice-mesh
