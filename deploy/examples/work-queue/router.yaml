router: {id: jobs}
listener:
  # A blocking client sends no heartbeats while it works, so allow for the longest job.
  - {host: 127.0.0.1, port: 5672, idleTimeoutSeconds: 600}
address:
  - prefix: thumbnails
    workQueue: true               # jobs wait for an absent worker
    unsettledTimeoutSeconds: 600  # a job may take ten minutes
    deadLetterAddress: failed     # gets one that fails for five minutes, or that a worker rejects
  - {prefix: failed, workQueue: true}
