# The routers of the mesh.
replicas: 3
# "kubectl scale" can ask for this many routers without an upgrade of the release.
maxReplicas: 20

# "make packages" makes the image. Put it into a registry that your cluster can reach.
image:
  repository: sluice
  # Empty: the appVersion of the chart.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# More sections for the configuration of the routers, such as addresses, connectors to brokers, and rules.
# They may name the variables of env, such as ${BROKER_PASSWORD}.
config: ""
env: []
# Names of Secrets. Their files are in /etc/sluice/secrets/NAME.
secrets: []

# A Secret whose file "users" has a line for each user, as "sluice users add" writes them. Without it, and without
# certificates of clients, everybody who reaches the Service may send and receive.
users:
  secretName: ""

# TLS for clients, at port 5671 in place of 5672.
tls:
  # This issuer of cert-manager signs the certificate.
  issuer:
    name: ""
    kind: Issuer
  # Or take a Secret that has tls.crt and tls.key.
  secretName: ""
  # More host names for the certificate, such as that of a load balancer.
  hosts: []
  # Clients can log in with a certificate that ca.crt of the same Secret has signed. Their common name is the user.
  clientCertificates: false

mesh:
  # Routers prove to each other who they are. cert-manager signs their certificates with an authority of their own.
  tls: false

# Where clients connect.
service:
  type: ClusterIP
  annotations: {}

# Edge routers: their clients reach the whole mesh, and their number can change quickly.
edge:
  replicas: 0
  # They share the policy, vhost and address sections of config. A policy or address section here replaces those.
  config: ""
  service:
    type: ClusterIP
    annotations: {}
  resources:
    requests:
      cpu: 100m
      memory: 64Mi
    limits:
      memory: 256Mi

# A router that is to stop first serves as before for delaySeconds, until nobody sends it new clients. Then its clients
# finish what they have begun, for timeoutSeconds at most.
shutdown:
  delaySeconds: 5
  timeoutSeconds: 30

resources:
  requests:
    cpu: 250m
    memory: 128Mi
  limits:
    memory: 512Mi

# For the Prometheus operator. It finds both objects by these labels.
monitoring:
  podMonitor: false
  alerts: false
  labels: {}

# Only routers of this release may connect as routers. The network of the cluster has to support that.
networkPolicy: true

# For pods of all routers. Without affinity, the routers are spread over nodes and zones as far as possible.
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""

# "helm test" sends messages through the mesh, to addresses that begin with the name of the release. If clients have to log
# in, there is a test only with a Secret that has a username and a password.
test:
  secretName: ""
