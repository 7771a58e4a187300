router: {id: jobs}
listener:
  # A blocking client sends no heartbeats while it works, so allow for the longest job.
  - {host: 127.0.0.1, port: 5672, idleTimeoutSeconds: 600}
address:
  # Jobs wait for an absent worker, and failed ones are tried again. A job may take ten minutes.
  - {prefix: thumbnails, workQueue: true, unsettledTimeoutSeconds: 600}
