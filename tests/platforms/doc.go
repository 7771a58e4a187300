// Package platforms tests the results of "make packages" on real systems: the .deb and the .rpm under systemd, the chart
// under a kubelet, and the arm64 program under qemu-user. Run it with "make test-platforms".
//
// Each test has its own network and PID namespaces, so it has no route out and leaves no process behind. systemd,
// containerd and the kubelet run only in a QEMU guest. The guest is 192.0.2.2, and the test is 192.0.2.1.
//
// The guest's disk and the packages of the last release are kept in .tools/platforms, as are the logs of the last run.
package platforms
