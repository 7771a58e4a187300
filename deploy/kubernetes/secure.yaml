---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: sluice
  labels:
    app.kubernetes.io/name: sluice
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/managed-by: kubectl
    helm.sh/chart: sluice-0.10.0
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: sluice
      app.kubernetes.io/instance: sluice
      app.kubernetes.io/component: router
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: amqps
        - port: http
    - ports:
        - port: routers
        - port: edge-routers
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: sluice
              app.kubernetes.io/instance: sluice
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: sluice-edge
  labels:
    app.kubernetes.io/name: sluice
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/managed-by: kubectl
    helm.sh/chart: sluice-0.10.0
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: sluice
      app.kubernetes.io/instance: sluice
      app.kubernetes.io/component: edge
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: sluice
  labels:
    app.kubernetes.io/name: sluice
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/managed-by: kubectl
    helm.sh/chart: sluice-0.10.0
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: sluice
      app.kubernetes.io/instance: sluice
      app.kubernetes.io/component: router
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: sluice-edge
  labels:
    app.kubernetes.io/name: sluice
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/managed-by: kubectl
    helm.sh/chart: sluice-0.10.0
data:
  router.conf: |
    router {
        id: "${POD_NAME}"
        mode: edge
        shutdownDelaySeconds: 5
        shutdownTimeoutSeconds: 30
        transient: yes
    }
    
    sslProfile {
        name: clients
        certFile: /etc/sluice/tls/tls.crt
        privateKeyFile: /etc/sluice/tls/tls.key
    }
    
    sslProfile {
        name: mesh
        certFile: /etc/sluice/mesh/tls.crt
        privateKeyFile: /etc/sluice/mesh/tls.key
        caCertFile: /etc/sluice/mesh/ca.crt
        uidFormat: n
    }
    
    listener {
        name: clients
        host: ""
        port: 5671
        authenticatePeer: yes
        requireSsl: yes
        saslUsersFile: /etc/sluice/users/users
        sslProfile: clients
    }
    
    listener {
        name: health
        host: ""
        port: 8672
        authenticatePeer: no
        http: yes
        websockets: no
    }
    
    listener {
        name: operators
        host: 127.0.0.1
        port: 5670
    }
    
    listener {
        name: console
        host: 127.0.0.1
        port: 8673
        http: yes
    }
    
  uplink.conf: |
    # The second connection takes over when the first one is lost.
    connector {
        name: first
        role: edge
        host: sluice-uplink
        port: 45672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: second
        role: edge
        host: sluice-uplink
        port: 45672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: sluice-router
  labels:
    app.kubernetes.io/name: sluice
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/managed-by: kubectl
    helm.sh/chart: sluice-0.10.0
data:
  router.conf: |
    router {
        id: "${POD_NAME}"
        mode: interior
        shutdownDelaySeconds: 5
        shutdownTimeoutSeconds: 30
    }
    
    sslProfile {
        name: clients
        certFile: /etc/sluice/tls/tls.crt
        privateKeyFile: /etc/sluice/tls/tls.key
    }
    
    sslProfile {
        name: mesh
        certFile: /etc/sluice/mesh/tls.crt
        privateKeyFile: /etc/sluice/mesh/tls.key
        caCertFile: /etc/sluice/mesh/ca.crt
        uidFormat: n
    }
    
    listener {
        name: clients
        host: ""
        port: 5671
        authenticatePeer: yes
        requireSsl: yes
        saslUsersFile: /etc/sluice/users/users
        sslProfile: clients
    }
    
    listener {
        name: health
        host: ""
        port: 8672
        authenticatePeer: no
        http: yes
        websockets: no
    }
    
    listener {
        name: operators
        host: 127.0.0.1
        port: 5670
    }
    
    listener {
        name: console
        host: 127.0.0.1
        port: 8673
        http: yes
    }
    
    listener {
        name: edge-routers
        role: edge
        host: ""
        port: 45672
        authenticatePeer: yes
        requireSsl: yes
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    
    listener {
        name: routers
        role: inter-router
        host: ""
        port: 55672
        authenticatePeer: yes
        requireSsl: yes
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    
  sluice-0.conf: |
    # The first connector tests this router's listener for the readiness probe, and then ends.
    connector {
        name: itself
        role: inter-router
        host: sluice-0.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
  sluice-1.conf: |
    # The first connector tests this router's listener for the readiness probe, and then ends.
    connector {
        name: itself
        role: inter-router
        host: sluice-1.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-0
        role: inter-router
        host: sluice-0.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
  sluice-2.conf: |
    # The first connector tests this router's listener for the readiness probe, and then ends.
    connector {
        name: itself
        role: inter-router
        host: sluice-2.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-0
        role: inter-router
        host: sluice-0.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-1
        role: inter-router
        host: sluice-1.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
  sluice-3.conf: |
    # The first connector tests this router's listener for the readiness probe, and then ends.
    connector {
        name: itself
        role: inter-router
        host: sluice-3.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-0
        role: inter-router
        host: sluice-0.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-1
        role: inter-router
        host: sluice-1.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-2
        role: inter-router
        host: sluice-2.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
  sluice-4.conf: |
    # The first connector tests this router's listener for the readiness probe, and then ends.
    connector {
        name: itself
        role: inter-router
        host: sluice-4.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-0
        role: inter-router
        host: sluice-0.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-1
        role: inter-router
        host: sluice-1.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-2
        role: inter-router
        host: sluice-2.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-3
        role: inter-router
        host: sluice-3.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
  sluice-5.conf: |
    # The first connector tests this router's listener for the readiness probe, and then ends.
    connector {
        name: itself
        role: inter-router
        host: sluice-5.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-0
        role: inter-router
        host: sluice-0.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-1
        role: inter-router
        host: sluice-1.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-2
        role: inter-router
        host: sluice-2.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-4
        role: inter-router
        host: sluice-4.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
  sluice-6.conf: |
    # The first connector tests this router's listener for the readiness probe, and then ends.
    connector {
        name: itself
        role: inter-router
        host: sluice-6.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-0
        role: inter-router
        host: sluice-0.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-1
        role: inter-router
        host: sluice-1.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-2
        role: inter-router
        host: sluice-2.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-5
        role: inter-router
        host: sluice-5.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
  sluice-7.conf: |
    # The first connector tests this router's listener for the readiness probe, and then ends.
    connector {
        name: itself
        role: inter-router
        host: sluice-7.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-0
        role: inter-router
        host: sluice-0.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-1
        role: inter-router
        host: sluice-1.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-2
        role: inter-router
        host: sluice-2.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-6
        role: inter-router
        host: sluice-6.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
  sluice-8.conf: |
    # The first connector tests this router's listener for the readiness probe, and then ends.
    connector {
        name: itself
        role: inter-router
        host: sluice-8.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-0
        role: inter-router
        host: sluice-0.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-1
        role: inter-router
        host: sluice-1.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-2
        role: inter-router
        host: sluice-2.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-7
        role: inter-router
        host: sluice-7.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
  sluice-9.conf: |
    # The first connector tests this router's listener for the readiness probe, and then ends.
    connector {
        name: itself
        role: inter-router
        host: sluice-9.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-0
        role: inter-router
        host: sluice-0.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-1
        role: inter-router
        host: sluice-1.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-2
        role: inter-router
        host: sluice-2.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-8
        role: inter-router
        host: sluice-8.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
  sluice-10.conf: |
    # The first connector tests this router's listener for the readiness probe, and then ends.
    connector {
        name: itself
        role: inter-router
        host: sluice-10.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-0
        role: inter-router
        host: sluice-0.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-1
        role: inter-router
        host: sluice-1.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-2
        role: inter-router
        host: sluice-2.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-9
        role: inter-router
        host: sluice-9.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
  sluice-11.conf: |
    # The first connector tests this router's listener for the readiness probe, and then ends.
    connector {
        name: itself
        role: inter-router
        host: sluice-11.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-0
        role: inter-router
        host: sluice-0.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-1
        role: inter-router
        host: sluice-1.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-2
        role: inter-router
        host: sluice-2.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-10
        role: inter-router
        host: sluice-10.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
  sluice-12.conf: |
    # The first connector tests this router's listener for the readiness probe, and then ends.
    connector {
        name: itself
        role: inter-router
        host: sluice-12.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-0
        role: inter-router
        host: sluice-0.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-1
        role: inter-router
        host: sluice-1.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-2
        role: inter-router
        host: sluice-2.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-11
        role: inter-router
        host: sluice-11.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
  sluice-13.conf: |
    # The first connector tests this router's listener for the readiness probe, and then ends.
    connector {
        name: itself
        role: inter-router
        host: sluice-13.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-0
        role: inter-router
        host: sluice-0.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-1
        role: inter-router
        host: sluice-1.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-2
        role: inter-router
        host: sluice-2.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-12
        role: inter-router
        host: sluice-12.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
  sluice-14.conf: |
    # The first connector tests this router's listener for the readiness probe, and then ends.
    connector {
        name: itself
        role: inter-router
        host: sluice-14.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-0
        role: inter-router
        host: sluice-0.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-1
        role: inter-router
        host: sluice-1.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-2
        role: inter-router
        host: sluice-2.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-13
        role: inter-router
        host: sluice-13.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
  sluice-15.conf: |
    # The first connector tests this router's listener for the readiness probe, and then ends.
    connector {
        name: itself
        role: inter-router
        host: sluice-15.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-0
        role: inter-router
        host: sluice-0.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-1
        role: inter-router
        host: sluice-1.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-2
        role: inter-router
        host: sluice-2.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-14
        role: inter-router
        host: sluice-14.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
  sluice-16.conf: |
    # The first connector tests this router's listener for the readiness probe, and then ends.
    connector {
        name: itself
        role: inter-router
        host: sluice-16.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-0
        role: inter-router
        host: sluice-0.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-1
        role: inter-router
        host: sluice-1.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-2
        role: inter-router
        host: sluice-2.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-15
        role: inter-router
        host: sluice-15.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
  sluice-17.conf: |
    # The first connector tests this router's listener for the readiness probe, and then ends.
    connector {
        name: itself
        role: inter-router
        host: sluice-17.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-0
        role: inter-router
        host: sluice-0.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-1
        role: inter-router
        host: sluice-1.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-2
        role: inter-router
        host: sluice-2.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-16
        role: inter-router
        host: sluice-16.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
  sluice-18.conf: |
    # The first connector tests this router's listener for the readiness probe, and then ends.
    connector {
        name: itself
        role: inter-router
        host: sluice-18.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-0
        role: inter-router
        host: sluice-0.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-1
        role: inter-router
        host: sluice-1.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-2
        role: inter-router
        host: sluice-2.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-17
        role: inter-router
        host: sluice-17.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
  sluice-19.conf: |
    # The first connector tests this router's listener for the readiness probe, and then ends.
    connector {
        name: itself
        role: inter-router
        host: sluice-19.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-0
        role: inter-router
        host: sluice-0.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-1
        role: inter-router
        host: sluice-1.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-2
        role: inter-router
        host: sluice-2.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
    connector {
        name: sluice-18
        role: inter-router
        host: sluice-18.sluice-routers
        port: 55672
        saslMechanisms: EXTERNAL
        sslProfile: mesh
    }
---
# Where edge routers connect to the mesh.
apiVersion: v1
kind: Service
metadata:
  name: sluice-uplink
  labels:
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/managed-by: kubectl
    app.kubernetes.io/name: sluice
    helm.sh/chart: sluice-0.10.0
spec:
  selector:
    app.kubernetes.io/name: sluice
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/component: router
  ports:
    - name: edge-routers
      port: 45672
      targetPort: edge-routers
---
apiVersion: v1
kind: Service
metadata:
  name: sluice-edge
  labels:
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/managed-by: kubectl
    app.kubernetes.io/name: sluice
    helm.sh/chart: sluice-0.10.0
spec:
  type: "ClusterIP"
  selector:
    app.kubernetes.io/name: sluice
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/component: edge
  ports:
    - name: amqps
      port: 5671
      targetPort: amqps
---
# The names by which routers find each other, also while they start and stop.
apiVersion: v1
kind: Service
metadata:
  name: sluice-routers
  labels:
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/managed-by: kubectl
    app.kubernetes.io/name: sluice
    helm.sh/chart: sluice-0.10.0
spec:
  clusterIP: "None"
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: sluice
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/component: router
  ports:
    - name: routers
      port: 55672
      targetPort: routers
---
apiVersion: v1
kind: Service
metadata:
  name: sluice
  labels:
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/managed-by: kubectl
    app.kubernetes.io/name: sluice
    helm.sh/chart: sluice-0.10.0
spec:
  type: "ClusterIP"
  selector:
    app.kubernetes.io/name: sluice
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/component: router
  ports:
    - name: amqps
      port: 5671
      targetPort: amqps
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: sluice-edge
  labels:
    app.kubernetes.io/name: sluice
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/managed-by: kubectl
    helm.sh/chart: sluice-0.10.0
    app.kubernetes.io/component: edge
spec:
  replicas: 2
  strategy:
    rollingUpdate:
      maxUnavailable: 0
  selector:
    matchLabels:
      app.kubernetes.io/name: sluice
      app.kubernetes.io/instance: sluice
      app.kubernetes.io/component: edge
  template:
    metadata:
      labels:
        app.kubernetes.io/name: sluice
        app.kubernetes.io/instance: sluice
        app.kubernetes.io/component: edge
      annotations:
        checksum/config: 54a37f25ed950da67f63914e8ac771587af6555fdaeced2c8c4827ca300932d1
    spec:
      # The router has shutdown.delaySeconds and shutdown.timeoutSeconds, and a little more.
      terminationGracePeriodSeconds: 40
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: sluice
                    app.kubernetes.io/instance: sluice
                    app.kubernetes.io/component: edge
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: sluice
                    app.kubernetes.io/instance: sluice
                    app.kubernetes.io/component: edge
      containers:
        - name: sluice
          image: "sluice:latest"
          imagePullPolicy: IfNotPresent
          args:
            - run
            - -c=/etc/sluice/config/router.conf
            - -c=/etc/sluice/config/uplink.conf
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # For commands such as "kubectl exec sluice-0 -- sluice stat problems".
            - name: SLUICE_URL
              value: amqp://127.0.0.1:5670
            # The pod's /dev/shm outlasts a restart of the container. Unlike an emptyDir, it does not hold up "kubectl drain".
            - name: SLUICE_CRASH_DIR
              value: /dev/shm/sluice-crashes
          ports:
            - name: amqps
              containerPort: 5671
            - name: http
              containerPort: 8672
          readinessProbe:
            httpGet:
              path: /readyz?seed=sluice-0
              port: http
            periodSeconds: 2
            timeoutSeconds: 5
          livenessProbe:
            failureThreshold: 6
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
          resources:
            limits:
              memory: 256Mi
            requests:
              cpu: 100m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - name: config
              mountPath: /etc/sluice/config
            - name: users
              mountPath: /etc/sluice/users
            - name: tls
              mountPath: /etc/sluice/tls
            - name: mesh
              mountPath: /etc/sluice/mesh
      volumes:
        - name: config
          configMap:
            name: sluice-edge
        - name: users
          secret:
            secretName: sluice-users
        - name: tls
          secret:
            secretName: sluice-tls
        - name: mesh
          secret:
            secretName: sluice-mesh
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: sluice
  labels:
    app.kubernetes.io/name: sluice
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/managed-by: kubectl
    helm.sh/chart: sluice-0.10.0
    app.kubernetes.io/component: router
spec:
  replicas: 3
  serviceName: sluice-routers
  # Routers start and scale all at once. An upgrade still replaces one after the other.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: sluice
      app.kubernetes.io/instance: sluice
      app.kubernetes.io/component: router
  template:
    metadata:
      labels:
        app.kubernetes.io/name: sluice
        app.kubernetes.io/instance: sluice
        app.kubernetes.io/component: router
      annotations:
        checksum/config: 12a43f8385cae8e8cca106479f6f1a31eeeabce9bbe46ac0ebe6aaf76a54de6c
    spec:
      # The router has shutdown.delaySeconds and shutdown.timeoutSeconds, and a little more.
      terminationGracePeriodSeconds: 40
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: sluice
                    app.kubernetes.io/instance: sluice
                    app.kubernetes.io/component: router
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: sluice
                    app.kubernetes.io/instance: sluice
                    app.kubernetes.io/component: router
      containers:
        - name: sluice
          image: "sluice:latest"
          imagePullPolicy: IfNotPresent
          args:
            - run
            - -c=/etc/sluice/config/router.conf
            - -c=/etc/sluice/config/$(POD_NAME).conf
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # For commands such as "kubectl exec sluice-0 -- sluice stat problems".
            - name: SLUICE_URL
              value: amqp://127.0.0.1:5670
            # The pod's /dev/shm outlasts a restart of the container. Unlike an emptyDir, it does not hold up "kubectl drain".
            - name: SLUICE_CRASH_DIR
              value: /dev/shm/sluice-crashes
          ports:
            - name: amqps
              containerPort: 5671
            - name: http
              containerPort: 8672
            - name: routers
              containerPort: 55672
            - name: edge-routers
              containerPort: 45672
          readinessProbe:
            httpGet:
              path: /readyz?seed=sluice-0&self=itself
              port: http
            periodSeconds: 2
            timeoutSeconds: 5
          livenessProbe:
            failureThreshold: 6
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 250m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - name: config
              mountPath: /etc/sluice/config
            - name: users
              mountPath: /etc/sluice/users
            - name: tls
              mountPath: /etc/sluice/tls
            - name: mesh
              mountPath: /etc/sluice/mesh
      volumes:
        - name: config
          configMap:
            name: sluice-router
        - name: users
          secret:
            secretName: sluice-users
        - name: tls
          secret:
            secretName: sluice-tls
        - name: mesh
          secret:
            secretName: sluice-mesh
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: sluice-tls
  labels:
    app.kubernetes.io/name: sluice
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/managed-by: kubectl
    helm.sh/chart: sluice-0.10.0
spec:
  secretName: sluice-tls
  issuerRef:
    name: sluice
    kind: Issuer
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Always
  usages: [digital signature, server auth]
  dnsNames:
    - sluice
    - sluice.default
    - sluice.default.svc
    - sluice.default.svc.cluster.local
    - sluice-edge
    - sluice-edge.default
    - sluice-edge.default.svc
    - sluice-edge.default.svc.cluster.local
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: sluice-mesh-authority
  labels:
    app.kubernetes.io/name: sluice
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/managed-by: kubectl
    helm.sh/chart: sluice-0.10.0
spec:
  secretName: sluice-mesh-authority
  commonName: sluice-mesh-authority
  isCA: true
  duration: 87600h
  # With its old key, a renewed authority still vouches for the certificates that it has signed.
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Never
  issuerRef:
    name: sluice-mesh-root
    kind: Issuer
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: sluice-mesh
  labels:
    app.kubernetes.io/name: sluice
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/managed-by: kubectl
    helm.sh/chart: sluice-0.10.0
spec:
  secretName: sluice-mesh
  commonName: sluice-mesh
  issuerRef:
    name: sluice-mesh
    kind: Issuer
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Always
  usages: [digital signature, server auth, client auth]
  dnsNames:
    - "*.sluice-routers"
    - sluice-uplink
---
# An authority for the routers of this release alone: whoever has a certificate of it is believed as a router.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: sluice-mesh-root
  labels:
    app.kubernetes.io/name: sluice
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/managed-by: kubectl
    helm.sh/chart: sluice-0.10.0
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: sluice-mesh
  labels:
    app.kubernetes.io/name: sluice
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/managed-by: kubectl
    helm.sh/chart: sluice-0.10.0
spec:
  ca:
    secretName: sluice-mesh-authority
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: sluice
  labels:
    app.kubernetes.io/name: sluice
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/managed-by: kubectl
    helm.sh/chart: sluice-0.10.0
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: sluice
      app.kubernetes.io/instance: sluice
  podMetricsEndpoints:
    - port: http
      path: /metrics
      relabelings:
        # The alerts find the routers by this name.
        - targetLabel: job
          replacement: sluice
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: sluice
  labels:
    app.kubernetes.io/name: sluice
    app.kubernetes.io/instance: sluice
    app.kubernetes.io/managed-by: kubectl
    helm.sh/chart: sluice-0.10.0
spec:
  # Alert rules for Prometheus: what somebody should look at. Load the file with rule_files.
  #
  # Critical: messages do not get through, or soon will not. Warning: something is wrong and the router copes.
  #
  # The name of the scrape job must contain "sluice": SluiceRouterDown finds the routers by it. The link of each alert (runbook_url)
  # leads to a page that says what to do. Any router that runs serves it; deploy/guide/problems.md has all of them.
  
  groups:
    - name: sluice routers
      rules:
        - alert: SluiceRouterDown
          expr: up{job=~".*sluice.*"} == 0
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "router {{ $labels.instance }} does not answer"
            description: >-
              Prometheus cannot read its metrics. The process has ended, hangs, or cannot be reached.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceRouterDown'
  
        - alert: SluiceRouterLost
          expr: max by (name) (sluice_problem{kind="lost-router"}) > 0
          for: 30s
          labels:
            severity: critical
          annotations:
            summary: "router {{ $labels.name }} is lost"
            description: >-
              It was part of the mesh, did not shut down cleanly, and cannot be reached. The alert ends when the router is
              back, or when somebody takes it off the list with sluice manage forget. Check its network first: a restart
              discards the messages that wait there.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceRouterLost'
  
        - alert: SluiceSiteUnreachable
          expr: max by (name) (sluice_problem{kind="unreachable-site"}) unless on (name) sluice_problem{kind="lost-router"}
          for: 30s
          labels:
            severity: critical
          annotations:
            summary: 'site {{ $labels.name }} is unreachable'
            description: >-
              It has joined the mesh, but has no route to or from other sites.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceSiteUnreachable'
  
        - alert: SluiceConnectionFlapping
          expr: max by (name) (sluice_problem{kind="flapping-connection"}) > 0
          labels:
            severity: warning
          annotations:
            summary: 'the connection {{ $labels.name }} is flapping'
            description: >-
              It broke or stalled at least three times in five minutes. That delays, releases or loses messages in flight.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceConnectionFlapping'
  
        - alert: SluiceReloadFailed
          expr: sluice_problem{kind="failed-reload"} > 0
          for: 30s
          labels:
            severity: warning
          annotations:
            summary: 'router {{ $labels.name }} could not reload its configuration'
            description: >-
              It runs with the earlier settings, and a restart may fail.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceReloadFailed'
  
        - alert: SluiceMeshConfigOutdated
          expr: sluice_problem{kind="outdated-configuration"} > 0
          for: 1m
          labels:
            severity: warning
          annotations:
            summary: 'site {{ $labels.name }} does not have the newest mesh configuration'
            description: >-
              Its addresses, policy or users differ from those of the other sites.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceMeshConfigOutdated'
  
        - alert: SluiceMeshNotJoined
          expr: sluice_mesh_joined == 0 and on (instance, job) sluice_mesh_neighbor_up
          for: 2m
          labels:
            severity: critical
          annotations:
            summary: "{{ $labels.instance }} does not become part of the mesh"
            description: >-
              It is connected to other routers, but does not learn their addresses.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceMeshNotJoined'
  
        - alert: SluiceNeighborSilent
          expr: sluice_mesh_neighbor_hello_age_seconds > 10
          for: 30s
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} has not heard from router {{ $labels.router }} for {{ $value | humanizeDuration }}"
            description: >-
              The connection is open, but no HELLO arrives.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceNeighborSilent'
  
        - alert: SluiceRoutingMessagesLost
          expr: increase(sluice_mesh_neighbor_routing_messages_lost_total[10m]) > 0
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} could not send routing messages to router {{ $labels.router }}"
            description: >-
              The connection is overloaded or about to break. Lost routing messages are sent again.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceRoutingMessagesLost'
  
        - alert: SluiceNoUplink
          expr: sluice_edge_uplink_active == 0
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "edge router {{ $labels.instance }} has no uplink"
            description: >-
              It reaches only its own clients. It reconnects by itself, and a restart discards the messages that wait there.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceNoUplink'
  
        - alert: SluiceConnectorFailing
          expr: sluice_problem{kind="failing-connector"} > 0
          for: 2m
          labels:
            severity: warning
          annotations:
            summary: 'connector "{{ $labels.name }}" of {{ $labels.instance }} cannot connect'
            description: >-
              The router keeps retrying. sluice stat problems says why it fails.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceConnectorFailing'
  
        - alert: SluiceAutoLinkDown
          expr: sluice_auto_links{status!="active"} > 0
          for: 5m
          labels:
            severity: critical
          annotations:
            summary: "{{ $value }} auto-links of {{ $labels.instance }} are {{ $labels.status }}"
            description: >-
              Messages for the queues of a broker wait, or do not come from there.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceAutoLinkDown'
  
    - name: sluice messages
      rules:
        - alert: SluiceReceiverStuck
          expr: sluice_problem{kind="stuck-receiver"} > 0
          for: 30s
          labels:
            severity: warning
          annotations:
            summary: '{{ $labels.peer }} has stopped settling its messages from "{{ $labels.name }}"'
            description: >-
              It has had messages for longer than stuckDeliverySeconds and has not settled them, or does not take those
              that wait for it.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceReceiverStuck'
  
        - alert: SluiceGroupStuck
          expr: sluice_problem{kind="stuck-group"} > 0
          for: 1m
          labels:
            severity: warning
          annotations:
            summary: 'a message group of "{{ $labels.name }}" is stuck'
            description: >-
              One job hangs or keeps failing. The later jobs of its group wait for it, and eventually stop their producer.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceGroupStuck'
  
        - alert: SluiceSubscriberSlow
          expr: sluice_problem{kind="slow-subscriber"} > 0
          for: 30s
          labels:
            severity: warning
          annotations:
            summary: '{{ $labels.peer }} is too slow for "{{ $labels.name }}"'
            description: >-
              It sets the pace for senders, and on a topic for the other subscribers.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceSubscriberSlow'
  
        - alert: SluiceMessageNeverSettled
          expr: sluice_oldest_unsettled_seconds > 300 unless (sluice_deliveries_stuck > 0 and sluice_links_stuck == 0)
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "a receiver at {{ $labels.instance }} has not settled a message for {{ $value | humanizeDuration }}"
            description: >-
              Its sender is still waiting for the outcome.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceMessageNeverSettled'
  
        - alert: SluiceMessagesLost
          expr: increase(sluice_deliveries_dropped_total{cause!="astray"}[10m]) > 0
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} has lost messages ({{ $labels.cause }})"
            description: >-
              Their senders do not know: the messages were pre-settled, or a slow receiver has missed its copy. Messages that
              went back to their senders do not count.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceMessagesLost'
  
        - alert: SluiceSubscriptionLost
          expr: increase(sluice_subscription_lost_total[10m]) > 0
          labels:
            severity: warning
          annotations:
            summary: 'subscriptions at {{ $labels.instance }} have lost messages'
            description: >-
              Publishers may have seen accepted from other subscriptions. sluice stat problems names the subscription and the cause.
              If it names none, a client or an operator has ended a subscription while messages were waiting.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceSubscriptionLost'
  
        - alert: SluiceTopicUnmatched
          expr: max by (name) (sluice_problem{kind="unmatched-topic"}) > 0
          for: 30s
          labels:
            severity: warning
          annotations:
            summary: 'topic "{{ $labels.name }}" may be misspelt'
            description: >-
              Its messages match no subscription and are discarded, but a subscription with a similar name exists.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceTopicUnmatched'
  
        - alert: SluiceAddressFull
          expr: sluice_problem{kind="full-address"} unless on (name) sluice_problem{kind=~"stuck-receiver|stuck-group|slow-subscriber"}
          for: 1m
          labels:
            severity: warning
          annotations:
            summary: 'address "{{ $labels.name }}" at {{ $labels.instance }} is full'
            description: >-
              The backlog is at its limit, so senders get no credit. Its receivers are too slow or too few.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceAddressFull'
  
        - alert: SluiceNoReceiver
          expr: sluice_problem{kind="no-receivers"} > 0
          for: 2m
          labels:
            severity: warning
          annotations:
            summary: 'nobody receives from "{{ $labels.name }}", and its senders at {{ $labels.instance }} wait'
            description: >-
              They continue as soon as a receiver attaches. Check the spelling of the address.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceNoReceiver'
  
        - alert: SluiceSubscriptionAbsent
          expr: sluice_subscription_ends_in_seconds and sluice_subscription_absent_seconds > 60
          labels:
            severity: warning
          annotations:
            summary: 'subscription "{{ $labels.name }}" has had no worker for over a minute, and holds publishers at {{ $labels.instance }}'
            description: >-
              Start a worker. Otherwise the subscription ends in {{ $value | humanizeDuration }}, and waiting messages are then rejected.
              To end it now, run sluice manage unsubscribe with its name.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceSubscriptionAbsent'
  
        - alert: SluiceDeclaredSubscriptionAbsent
          expr: sluice_subscription_absent_seconds > 60 unless sluice_subscription_ends_in_seconds
          labels:
            severity: warning
          annotations:
            summary: 'subscription "{{ $labels.name }}" has had no worker for {{ $value | humanizeDuration }}, and its messages wait at {{ $labels.instance }}'
            description: >-
              Start a worker. The subscription is declared, so it does not end by itself. If it is not needed, remove its address
              section from every router, and then run sluice manage unsubscribe with its name.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceDeclaredSubscriptionAbsent'
  
    - name: sluice resources
      rules:
        - alert: SluiceMemoryNearLimit
          expr: sum without (part) (sluice_memory_bytes) > 0.9 * (sluice_memory_limit_bytes > 0)
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} uses {{ $value | humanize1024 }}B of memory, near its limit"
            description: >-
              sluice stat memory shows what uses it.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceMemoryNearLimit'
  
        - alert: SluiceMemoryShort
          expr: sluice_connections_short_of_memory > 0
          for: 2m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} is short of memory, so it is throttling {{ $value }} connections"
            description: >-
              What these clients have sent is still in memory, mostly because a receiver takes nothing. All other clients
              can send.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceMemoryShort'
  
        - alert: SluiceCertificateEndsSoon
          # Routers before 0.6 lack the first metric.
          expr: >-
            min without (part) (sluice_expiring_end_seconds - time() > 0)
            or (0 < sluice_certificate_end_seconds - time() < 30 * 86400
            unless on (instance) sluice_info{version=~"(0[.]([6-9]|[1-9][0-9]+)|[1-9][0-9]*[.][0-9]+)[.].*"})
          labels:
            severity: warning
          annotations:
            summary: 'a certificate or CRL of sslProfile "{{ $labels.profile }}" of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}'
            description: >-
              sluice stat problems names it and the remedy; no restart is needed.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceCertificateEndsSoon'
  
        - alert: SluiceCertificateEnded
          expr: sluice_certificate_end_seconds - time() <= 0 or min without (part) (sluice_expiring_end_seconds) - time() <= 0
          labels:
            severity: critical
          annotations:
            summary: 'a certificate or CRL of sslProfile "{{ $labels.profile }}" of {{ $labels.instance }} has expired'
            description: >-
              Clients and other routers cannot connect. sluice stat problems names it and the remedy; no restart is needed.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceCertificateEnded'
  
        - alert: SluiceLoginsRefused
          expr: sluice_problem{kind="refused-login"} > 0
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} keeps refusing logins from {{ $labels.peer }}"
            description: >-
              A client has a wrong password, or somebody is guessing passwords.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceLoginsRefused'
  
        - alert: SluiceRefusalsPersist
          expr: sluice_problem{kind="persistent-refusal"} > 0
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} keeps refusing peers ({{ $labels.name }})"
            description: >-
              Connections, links, messages or sites are refused again and again. "sluice stat refusals" shows whose, and why.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceRefusalsPersist'
  
        - alert: SluiceMessagesFailing
          expr: sluice_problem{kind="failing-messages"} > 0
          for: 2m
          labels:
            severity: warning
          annotations:
            summary: 'messages to "{{ $labels.name }}" keep failing at {{ $labels.instance }}'
            description: >-
              They are rejected, released, modified, expired or dropped. "sluice stat problems --all" names the client and its last error.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceMessagesFailing'
  
        - alert: SluiceSpool
          expr: sluice_problem{kind="spool"} > 0
          labels:
            severity: warning
          annotations:
            summary: 'the stored jobs at {{ $labels.instance }} need attention'
            description: >-
              Their disk is filling up, fails or is damaged, or they have lost their queue. "sluice stat problems" says which.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceSpool'
  
        - alert: SluiceStoredJobsOld
          expr: sluice_stored_oldest_seconds > 3600
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: 'a stored job of "{{ $labels.address }}" at {{ $labels.instance }} has waited for {{ $value | humanizeDuration }}'
            description: >-
              The job is safe on the disk, but its workers are absent, unreachable or too slow.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceStoredJobsOld'
  
        - alert: SluiceDeadLetters
          expr: sluice_problem{kind="dead-letters"} > 0
          labels:
            severity: warning
          annotations:
            summary: 'jobs of "{{ $labels.name }}" have become dead letters, as {{ $labels.instance }} reports'
            description: >-
              "sluice stat problems --all" says how many, why, and which worker has rejected them.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceDeadLetters'
  
        - alert: SluiceJobsGivenUp
          expr: sluice_problem{kind="given-up-jobs"} > 0
          labels:
            severity: warning
          annotations:
            summary: 'work queue "{{ $labels.name }}" has given up jobs at {{ $labels.instance }}'
            description: >-
              They were rejected, or went to its dead-letter address. "sluice stat problems --all" says how many, and why.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceJobsGivenUp'
  
        - alert: SluiceLinksRefused
          expr: rate(sluice_attaches_refused_total[5m]) > 1
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} refuses {{ $value | humanize }} links a second"
            description: >-
              A client keeps retrying. The log says which, and why it is refused.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceLinksRefused'
  
        - alert: SluiceLogLinesLost
          expr: increase(sluice_log_lines_dropped_total[10m]) > 0
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} has lost {{ $value | humanize }} log lines"
            description: >-
              Whoever reads stderr or the log file takes them too slowly, or the disk is full.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceLogLinesLost'
  
        - alert: SluiceScrapesSlow
          expr: sluice_measurement_seconds > 1
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.instance }} needs {{ $value | humanizeDuration }} to collect its metrics"
            description: >-
              There are very many connections, links or addresses, or too little CPU.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceScrapesSlow'
  
    # The figures that an interior router serves for its edge routers. An edge router may move to another interior router.
    - name: sluice sites
      rules:
        - alert: SluiceSiteVanished
          # It is silent where SluiceRouterDown, SluiceRouterLost or SluiceSiteUnreachable has the cause.
          # It finds the interior router by its id, because a pod that is replaced gets another instance.
          expr: >-
            max by (site) (last_over_time(sluice_site_expected[1d]) == 1
            and on (instance, job) (last_over_time(sluice_info[1d]) and on (id, job) sluice_info))
            unless on (site) sluice_site_expected
            unless on (site) label_replace(sluice_problem{kind=~"lost-router|unreachable-site"}, "site", "$1", "name", "(.*)")
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: 'site {{ $labels.site }} no longer reports its figures'
            description: >-
              It was stopped or is cut off, so its backlog and its disk are unknown. The alert ends when it is back, or after a day.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceSiteVanished'
  
        - alert: SluiceSiteBacklogOld
          expr: max by (site) (sluice_site_oldest_seconds) > 3600
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: 'a message at site {{ $labels.site }} has waited for {{ $value | humanizeDuration }}'
            description: >-
              Its receivers are absent or too slow, or the site is still catching up after an outage.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceSiteBacklogOld'
  
        - alert: SluiceSiteSpoolFilling
          expr: >-
            max by (site) (sluice_site_spool_bytes / sluice_site_spool_capacity_bytes) >= 0.6
            unless on (site) sluice_site_spool_blocked_queues > 0
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: 'the spool of site {{ $labels.site }} is filling up'
            description: >-
              Stored jobs take 60 % of their room or more. Senders wait when a queue has used up its share.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceSiteSpoolFilling'
  
        - alert: SluiceSiteSpoolBlocked
          expr: max by (site, cause) (sluice_site_spool_blocked_queues) > 0
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: 'senders at site {{ $labels.site }} wait, because its spool is {{ $labels.cause }}'
            description: >-
              The site stores no more jobs for the affected queues.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceSiteSpoolBlocked'
  
        - alert: SluiceSiteMessagesLost
          expr: max by (site) (sluice_site_recent_loss) > 0
          labels:
            severity: warning
          annotations:
            summary: 'site {{ $labels.site }} has lost messages'
            description: >-
              That may have happened while it was offline. Its problems and its log say which addresses have lost them.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceSiteMessagesLost'
  
        - alert: SluiceSiteProblem
          expr: max by (site) (sluice_site_problems{level="critical"}) > 0 unless on (site) sluice_site_spool_blocked_queues > 0
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: 'site {{ $labels.site }} has {{ $value }} critical problems'
            description: >-
              "sluice stat problems" at that site says what is wrong.
            runbook_url: 'http://{{ with query "sluice_info" }}{{ . | first | label "instance" }}{{ end }}/alerts/SluiceSiteProblem'
