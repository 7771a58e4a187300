router: {id: services}
listener:
  - {host: 127.0.0.1, port: 5672}
address:
  # If an instance of the service disconnects, its unfinished requests go to another.
  - {prefix: upper, workQueue: true, retrySeconds: 10}
