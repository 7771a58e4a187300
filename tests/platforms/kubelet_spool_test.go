//go:build linux

package platforms

import "testing"

// containerd runs the image without Kubernetes. The volume begins as a copy of the image's directory, as a named volume of Docker does.
func testImageWithVolume(t *testing.T) {
	guest(t, `ctr() { command ctr -n k8s.io "$@"; }
		image=$(tar -xOf new.tar index.json | grep -o 'docker.io/library/sluice:[^"]*')
		mkdir image conf
		ctr images mount $image image
		cp -a image/var/lib/sluice /var/volume
		ctr images unmount image
		printf '%s\n' 'router: {id: shop}' 'listener: [{host: 127.0.0.1, port: 5672}]' \
			'address: [{prefix: jobs, workQueue: true, acceptWhen: stored}]' >conf/sluice.yaml
		router() {
			ctr run --rm --net-host --mount type=bind,src=$PWD/conf,dst=/etc/sluice,options=rbind:ro "$@" \
				$image shop sluice entrypoint -c /etc/sluice/sluice.yaml </dev/null >shop.log 2>&1
		}
		start() { rm shop.log; router --mount type=bind,src=/var/volume,dst=/var/lib/sluice,options=rbind:rw & eventually grep 'router ready' shop.log; }
		crash() { ctr tasks kill -s KILL shop; fails wait $!; }
		inside() { ctr tasks exec --exec-id command shop sluice "$@" --timeout 90s </dev/null; }

		for mount in '' '--mount type=tmpfs,src=tmpfs,dst=/var/lib/sluice,options=rw'; do
			fails router $mount
			grep 'mount a persistent volume at /var/lib/sluice' shop.log
		done
		start
		fails grep spoolDirectory shop.log
		inside send jobs $(seq 100)
		test "$(stat -c '%u %a' /var/volume/shop.spool)" = '65532 700'
		crash
		start
		inside receive jobs --count 100 >received
		seq 100 | cmp - received
		crash`)
}

// A release of the last version gets its volumes by the commands of the guide.
func testStoredJobsOfTheChart(t *testing.T) {
	cluster(t, `release "$OLD" --set "$open,replicas=2"
		chart=$(echo "$WORK"/dist/sluice-*.tgz)
		block() { sed -n '/^## Stored jobs/,$p' "$ROOT/deploy/guide/kubernetes.md" | awk -v n=$1 '/^\x60\x60\x60/ { fences++; next } fences == 2 * n - 1'; }
		mkdir stored
		cd stored
		{
			block 1 | sed s/20Gi/1Gi/
			printf '%s\n' 'replicas: 2' 'image: {pullPolicy: Never}' "service: {clusterIP: $service}" 'listeners:'
			printf '  %s: {allowInsecure: true}\n' clients routers edge-routers
		} >values.yaml
		block 2 | sed "s,deploy/kubernetes/sluice,$chart," >steps.sh
		cd ..

		# Helm refuses the change before it has touched anything.
		fails helm upgrade sluice $chart -f stored/values.yaml 2>refusal
		grep 'delete statefulset sluice --cascade=orphan' refusal
		kubectl get configmap sluice-router -o yaml >present
		fails grep acceptWhen present

		for pod in sluice-0 sluice-1; do volume spool-$pod; done
		(cd stored; bash -ex steps.sh)
		ready
		for pod in sluice-0 sluice-1; do kubectl exec $pod -- sluice send jobs $(seq -f "$pod:%g" 100) --timeout 90s; done
		fails helm upgrade sluice $chart -f stored/values.yaml --set spool.enabled=false,config= 2>refusal
		grep 'may hold jobs' refusal
		helm upgrade sluice $chart -f stored/values.yaml

		# Both pods go at once, so neither can hand its jobs to the other.
		kubectl delete pods sluice-0 sluice-1 --timeout 5m
		for pod in sluice-0 sluice-1; do
			eventually kubectl wait --for condition=Ready pod/$pod --timeout 5m
			kubectl logs $pod | grep 'stored jobs found.*jobs=100'
		done
		kubectl exec sluice-0 -- sluice receive jobs --count 200 --timeout 90s >received
		for pod in sluice-0 sluice-1; do grep $pod: received | cmp - <(seq -f "$pod:%g" 100); done
		healthy
		uninstall`)
}
