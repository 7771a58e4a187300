router: {id: jobs}
listener:
  # A blocking client sends no heartbeats while it works, so allow for the longest job.
  - {host: 127.0.0.1, port: 5672, idleTimeoutSeconds: 600}
address:
  # If a worker disconnects, its unfinished job goes to another.
  - {prefix: thumbnails, redeliver: true}
