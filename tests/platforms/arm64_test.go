//go:build linux

package platforms

import "testing"

// An emulated router forms a mesh with a native one. On amd64, QEMU does not show ARM's weaker memory order.
func TestARM64(t *testing.T) {
	t.Parallel()
	build := func(t *testing.T) {
		host(t, `go -C "$ROOT/deploy/packages" run . -targets linux/arm64 -only archive -out "$WORK/arm64"`)
	}
	if !isolated(t, build) {
		return
	}
	host(t, `tar -xf "$WORK"/arm64/*.tar.gz --strip-components 1
		arm64() { qemu-aarch64 -cpu cortex-a72 ./sluice "$@"; }
		arm64 version | grep linux/arm64
		arm64 mesh init paris --dir paris --address 127.0.0.1
		daemon paris arm64 run -c paris/sluice.conf
		eventually grep 'router ready' paris.log
		sluice bench --pairs 4 --count 5000 --timeout 60s
		arm64 bench --count 1000 --presettled --timeout 60s

		arm64 mesh invite rome --dir paris >token
		sluice mesh join file:token --dir rome --listen 127.0.0.1:5674 --http none --address none
		daemon rome sluice run -c rome/sluice.conf
		eventually grep 'router ready' rome.log
		sluice bench --pairs 2 --count 2500 --timeout 60s --url amqp://127.0.0.1:5674 --receive-url amqp://127.0.0.1:5672
		sluice bench --count 4 --size 3Mi --timeout 60s --receive-url amqp://127.0.0.1:5674

		echo 'address: [{prefix: news, distribution: topic}]' >mesh.yaml
		arm64 mesh apply mesh.yaml --dir paris
		arm64 mesh rotate --dir paris
		eventually arm64 mesh rotate --finish --dir paris
		arm64 reload
		arm64 stat problems --all`)
}
