//go:build linux

package platforms

import (
	"path/filepath"
	"testing"

	"sluice/tests/harness"
)

// startControlPlane runs it beside the test, because it is too slow under emulation. Pods are in 198.51.100.0/24, and
// Services in 203.0.113.0/24.
func startControlPlane(t *testing.T) {
	host(t, `certificate api 192.0.2.1
		token=$(openssl rand -hex 16)
		echo "$token,admin,1,system:masters" >tokens.csv
		kubectl config set-cluster test --server https://192.0.2.1:6443 --certificate-authority api.pem --embed-certs
		kubectl config set-credentials admin --token "$token"
		kubectl config set-context test --cluster test --user admin
		kubectl config use-context test

		daemon etcd etcd --data-dir etcd --unsafe-no-fsync --log-level error
		daemon api kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 192.0.2.1 --advertise-address 192.0.2.1 --cert-dir . \
			--tls-cert-file api.pem --tls-private-key-file api.key --token-auth-file tokens.csv --service-cluster-ip-range 203.0.113.0/24 \
			--service-account-issuer test --service-account-key-file api.pem --service-account-signing-key-file api.key \
			--kubelet-preferred-address-types InternalIP --enable-priority-and-fairness=false
		eventually kubectl get --raw /readyz
		daemon controllers kube-controller-manager --kubeconfig .kube/config --leader-elect=false --secure-port 0 \
			--flex-volume-plugin-dir "$PWD/flex" --node-monitor-grace-period 10m
		daemon scheduler kube-scheduler --kubeconfig .kube/config --leader-elect=false --secure-port 0
		printf '%s\n' 'cluster.local {' 'kubernetes {' 'kubeconfig .kube/config test' '}' '}' '. {' 'template ANY ANY {' 'rcode NXDOMAIN' '}' '}' >Corefile
		daemon dns coredns
		for network in 198.51.100.0/24 203.0.113.0/24; do ip route add $network via 192.0.2.2; done
		kubectl label namespace default pod-security.kubernetes.io/enforce=restricted`)
}

// buildImages writes pause.tar and dockerfile.tar. No builder runs here, so the second only has the place of the program,
// the ENTRYPOINT and the PATH from deploy/Dockerfile.
func buildImages(t *testing.T) {
	host(t, `image() (
			install -D "$2" "$1/root$3"
			cd "$1"
			tar -C root -cf layer.tar .
			printf '{"os": "linux", "architecture": "amd64", "rootfs": {"type": "layers", "diff_ids": ["sha256:%.64s"]},
				"config": {"Entrypoint": %s, "Env": ["%s"], "User": "65532:65532"}}' "$(sha256sum layer.tar)" "$5" "$4" >config.json
			printf '[{"Config": "config.json", "RepoTags": ["localhost/%s:1"], "Layers": ["layer.tar"]}]' "$1" >manifest.json
			tar -cf "../$1.tar" layer.tar config.json manifest.json
		)
		dockerfile() { sed -n "$1p" "$ROOT/deploy/Dockerfile"; }
		image pause "$WORK/pause" /pause PATH=/ '["/pause"]'
		image dockerfile "$SLUICE_BIN" "$(dockerfile 's,^COPY --from=build /sluice ,,')" "$(dockerfile 's/^ENV PATH/PATH/')" \
			"$(dockerfile 's/^ENTRYPOINT //')"`)
}

func startNode(t *testing.T) {
	buildImages(t)
	for to, from := range map[string]string{
		"/usr/local/bin/kubelet":    harness.Tool(t, "kubelet"),
		"/usr/local/bin/kube-proxy": harness.Tool(t, "kube-proxy"),
		"kubeconfig":                ".kube/config",
		"pause.tar":                 "pause.tar",
		"dockerfile.tar":            "dockerfile.tar",
		"old.tar":                   filepath.Join(work, oldVersion, "*_image_*.tar"),
		"new.tar":                   filepath.Join(work, "dist/*_image_*.tar"),
	} {
		upload(t, from, to)
	}
	guest(t, `modprobe -a overlay br_netfilter veth nf_conntrack
		sysctl -w net.ipv4.ip_forward=1
		mkdir -p /etc/cni/net.d
		echo '{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "isDefaultGateway": true, "hairpinMode": true,
			"ipam": {"type": "host-local", "subnet": "198.51.100.0/24"}}]}' >/etc/cni/net.d/pods.conflist
		printf '%s\n' 'version = 2' '[plugins."io.containerd.grpc.v1.cri"]' 'sandbox_image = "localhost/pause:1"' 'disable_apparmor = true' \
			'[plugins."io.containerd.grpc.v1.cri".cni]' 'bin_dir = "/usr/lib/cni"' >/etc/containerd/config.toml
		printf '%s\n' 'apiVersion: kubelet.config.k8s.io/v1beta1' 'kind: KubeletConfiguration' 'clusterDomain: cluster.local' \
			'clusterDNS: [192.0.2.1]' 'authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}' \
			'authorization: {mode: AlwaysAllow}' 'runtimeRequestTimeout: 10m' 'syncFrequency: 20s' \
			'localStorageCapacityIsolation: false' >kubelet.yaml
		systemctl start containerd
		for image in *.tar; do ctr -n k8s.io images import $image; done
		systemd-run -d -u kubelet -E GOGC=400 kubelet --config kubelet.yaml --kubeconfig kubeconfig --node-ip 192.0.2.2 --housekeeping-interval 60s
		systemd-run -d -u kube-proxy kube-proxy --kubeconfig kubeconfig --cluster-cidr 198.51.100.0/24 --conntrack-max-per-core 0 \
			--iptables-sync-period 10m`)
	host(t, `eventually kubectl wait --for condition=Ready node/guest --timeout 5m`)
}
