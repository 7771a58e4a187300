# The values of mesh.yaml: clients log in with a password over TLS, and routers with a certificate.
# It needs the three Secrets, which "sluice guide kubernetes" shows how to create.
users:
  secretName: sluice-users
tls:
  secretName: sluice-tls
mesh:
  secretName: sluice-mesh
