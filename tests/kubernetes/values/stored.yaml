users: {secretName: sluice-users}
tls: {secretName: sluice-tls}
mesh: {secretName: sluice-mesh}
spool: {enabled: true, className: fast, size: 50Gi}
config: |
  address {
      prefix: jobs
      workQueue: yes
      acceptWhen: stored
      deadLetterAddress: failed
  }
  address {
      prefix: failed
      workQueue: yes
      acceptWhen: stored
  }
edge:
  replicas: 2
  config: |
    address {
        prefix: jobs
        workQueue: yes
        deadLetterAddress: failed
    }
    address {
        prefix: failed
        workQueue: yes
    }
