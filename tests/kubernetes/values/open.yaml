listeners:
  clients: {allowInsecure: true}
  routers: {allowInsecure: true}
  edge-routers: {allowInsecure: true}
