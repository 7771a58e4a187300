# For the condition of a parent chart. This chart does not read it.
enabled: true
nameOverride: ""
fullnameOverride: ""
# Labels for all objects.
commonLabels: {}
clusterDomain: cluster.local

# The routers of the mesh.
replicas: 3
# "kubectl scale" can ask for this many routers without an upgrade of the release.
maxReplicas: 20

# "make packages" makes the image. Put it into a registry that your cluster can reach.
image:
  repository: sluice
  # Empty: the appVersion of the chart.
  tag: ""
  # sha256:..., which overrides the tag.
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Attributes of the router section, such as traceCollector.
router: {}
# Attributes by listener. The chart has clients, routers, edge-routers, health, operators and console. Any other name adds a
# listener, which inherits nothing and gets a port in the Service and the NetworkPolicy.
# Helm refuses a listener that has no way to log in, unless it has allowInsecure: true. It also refuses one
# that takes passwords or tokens without TLS, unless it has requireSsl: false.
#   clients: {maxMessageSize: 10Mi}
#   web: {port: 8080, http: true, saslUsersFile: /etc/sluice/users/users, sslProfile: clients}
listeners: {}
# More sections for the configuration of the routers, such as addresses, connectors to brokers, and rules.
# They may name the variables of env, such as ${BROKER_PASSWORD}.
config: ""
# Refuse misspelt sections, attributes and enumeration values. Turn it off if the image is newer than the chart.
checkConfig: true
# More arguments of "sluice run", such as --log-format=json.
extraArgs: []
env: []
envFrom: []
# Names of Secrets. Their files are in /etc/sluice/secrets/NAME.
secrets: []

# A persistent volume for each router, which acceptWhen: stored needs. With mesh.join, the site's volume is used instead.
# To change these values in an existing release, follow "Stored jobs" in the guide's chapter on Kubernetes.
spool:
  enabled: false
  # Empty: the cluster's default.
  className: ""
  # In Mi, Gi or Ti. It is also the default of router.spoolLimit.
  size: 10Gi

# A Secret whose file "users" has a line for each user, as "sluice users add" writes them. Clients need a way to log in:
# this Secret, tls.clientCertificates, mesh.join.clients, or an oauthProvider in listeners.clients.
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

# Routers need a way to log in to each other: tls, issuer, secretName or join.
mesh:
  # Routers prove to each other who they are. cert-manager signs their certificates with an authority of their own.
  tls: false
  # Mutual TLS with your own CA: an issuer of cert-manager, or a Secret with tls.crt, tls.key and ca.crt.
  # Anyone with a certificate from this CA can join as a router.
  issuer:
    name: ""
    kind: Issuer
  secretName: ""
  # More names or IP addresses for the certificate, such as that of mesh.service.
  hosts: []
  # With access rules: the common names of edge routers' certificates, besides NAME-mesh. With secretName, list that certificate's.
  edgeUsers: []
  # A prefix for router IDs, which must be unique across clusters.
  site: ""
  # Exposes the router ports. It takes the same settings as service, and needs mutual TLS.
  service:
    enabled: false
    type: LoadBalancer
  # Makes each pod a site of a mesh that "sluice mesh init" has created. peers must name one of its sites.
  join:
    # A Secret with a token of "sluice mesh invite" for each pod. Its keys are the router IDs: sluice-0, or SITE-sluice-0 with site.
    secretName: ""
    # Clients connect over TLS, as users of the mesh or with its certificates. Invite the pods with --client-hosts.
    clients: false
    # More arguments of "sluice mesh join", such as --via or --proxy.
    extraArgs: []
    # The volume of each pod, for its key, its certificates, the mesh's configuration and its stored jobs.
    storage:
      # Empty: the cluster's default.
      className: ""
      size: 1Gi
  # Connectors to other clusters or sites by name, with any connector attributes.
  #   east: {host: mesh.east.example.com, cost: 10}
  peers: {}
  # Attributes for all connectors between routers.
  connector: {}
  # Pods stay unready until they have joined the mesh, which stops a rollout that breaks it.
  waitForJoin: true

# Where clients connect. Also: labels, port, nodePort, clusterIP, loadBalancerIP, loadBalancerClass, loadBalancerSourceRanges,
# externalTrafficPolicy, internalTrafficPolicy and sessionAffinity; ipFamilies and ipFamilyPolicy apply to all Services.
service:
  type: ClusterIP
  annotations: {}

# Edge routers: their clients reach the whole mesh, and their number can change quickly.
edge:
  replicas: 0
  # They share the policy, vhost and address sections of config. A policy or address section here replaces those.
  config: ""
  # These override router and listeners, attribute by attribute.
  router: {}
  listeners: {}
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
  # Port 8672 shows the names of addresses and clients to every pod that reaches it. The dashboard's panels by address need them.
  names: true
  alerts: false
  labels: {}

# Only pods of this release may reach the router ports, if the cluster enforces NetworkPolicies. It does not replace a login.
networkPolicy: true

# For pods of all routers. Without affinity, the routers are spread over nodes and zones as far as possible.
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}
# Without a labelSelector, a constraint selects the pods of the same workload.
topologySpreadConstraints: []
priorityClassName: ""
initContainers: []
extraContainers: []
extraVolumes: []
extraVolumeMounts: []
# These override single fields. The defaults meet the restricted Pod Security Standard, and fix no user or group ID,
# except for fsGroup with mesh.join or spool. null removes a field.
podSecurityContext: {}
securityContext: {}
readinessProbe: {}
livenessProbe: {}

serviceAccount:
  create: false
  name: ""
  annotations: {}
  automount: false

# "helm test" sends messages through the mesh, to addresses that begin with the name of the release. If clients have to log
# in, there is a test only with a Secret that has a username and a password.
test:
  secretName: ""
