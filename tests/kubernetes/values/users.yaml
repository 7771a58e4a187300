users:
  secretName: sluice-users
test:
  secretName: sluice-test
mesh:
  secretName: sluice-mesh
