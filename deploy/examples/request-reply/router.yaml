router: {id: services}
listener:
  - {host: 127.0.0.1, port: 5672}
