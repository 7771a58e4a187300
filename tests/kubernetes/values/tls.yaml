tls:
  issuer:
    name: letsencrypt
    kind: ClusterIssuer
  hosts: [amqp.example.com]
service:
  type: LoadBalancer
  annotations:
    external-dns.alpha.kubernetes.io/hostname: amqp.example.com
users:
  secretName: sluice-users
mesh:
  secretName: sluice-mesh
