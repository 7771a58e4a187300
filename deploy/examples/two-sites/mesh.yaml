address:
  # If a worker disconnects, its unfinished requests go to another, at either site.
  - {prefix: upper, workQueue: true, retrySeconds: 10}
