# The values of mesh.yaml: clients log in with a password, and routers with a certificate.
# It needs the two Secrets, which "sluice guide kubernetes" shows how to create.
users:
  secretName: sluice-users
mesh:
  secretName: sluice-mesh
