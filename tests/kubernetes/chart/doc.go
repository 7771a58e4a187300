// Command chart renders the Helm chart of sluice with the helm program, and decodes each object strictly into the type
// that the Kubernetes API has for it. The tests beside it and "make manifests" run it.
//
// It is a module of its own, so that the router does not depend on all this.
package main
