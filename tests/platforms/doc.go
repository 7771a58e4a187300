// Package platforms tests the results of "make packages" on real systems: the .deb and the .rpm under systemd, the chart
// under a kubelet, the arm64 program under qemu-user, and the Windows program under Wine. Run it with "make test-platforms".
//
// On each platform except arm64, stored jobs must survive the end of their router. TestPowerCuts also kills a whole guest
// under traffic, 20 times.
//
// The chart runs on one emulated node of Kubernetes 1.34, with a real kubelet, containerd, kube-proxy and CoreDNS, and with
// the restricted Pod Security Standard enforced. The tests cover the guide's installation, an upgrade from the previous
// release, a rollout under traffic, changed Secrets, and pods that join as sites with local volumes. They use the image of
// "make packages".
// deploy/Dockerfile is not built, but an image with its layout is run. The quicker tests of package kubernetes check the
// objects against the API types, and run each pod's router as a local process. They add scaling, edge routers, mutual TLS
// and a lost volume.
//
// Each test has its own network and PID namespaces, so it has no route out and leaves no process behind. systemd,
// containerd and the kubelet run only in a QEMU guest. The guest is 192.0.2.2, and the test is 192.0.2.1.
//
// The guest's disk and the packages of the last release are kept in .tools/platforms, as are the logs of the last run.
package platforms
