enabled: true
commonLabels: {team: a}
image: {digest: "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"}
serviceAccount: {create: true, annotations: {example.com/role: r}}
podSecurityContext: {runAsUser: 1000680000}
securityContext: {readOnlyRootFilesystem: false}
extraArgs: [--log-format=json]
envFrom: [{secretRef: {name: env, optional: true}}]
extraVolumes: [{name: scratch, emptyDir: {}}]
extraVolumeMounts: [{name: scratch, mountPath: /tmp}]
topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule}]
secrets: [rabbit.example.com, rabbit-example-com]
users: {secretName: users}
service: {type: LoadBalancer, port: 443, loadBalancerSourceRanges: ["2001:db8::/32"], ipFamilyPolicy: PreferDualStack}
router: {metadata: "a # b\n}", memoryLimit: 200000000}
listeners:
  clients: {idleTimeoutSeconds: 0, oauthProvider: idp, allowInsecure: true, openProperties: {a: [1]}, proxyProtocolFrom: [192.0.2.1, "::1"]}
  web: {port: 8080, http: true, allowInsecure: true}
config: |
  oauthProvider {
      name: idp
      issuer: https://idp.invalid
      audiences: sluice
  }
edge:
  replicas: 1
  listeners: {clients: {idleTimeoutSeconds: 7}}
mesh:
  site: west
  issuer: {name: routers, kind: ClusterIssuer}
  hosts: [west.example.com, 192.0.2.7]
  service: {enabled: true}
  peers: {east: {host: east.example.com, cost: 10}}
