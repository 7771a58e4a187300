//go:build linux

package platforms

import (
	"testing"

	"sluice/tests/harness/steady"
)

const serviceIP = "203.0.113.100"

func serviceURL() string { return "amqp://" + serviceIP }

// cluster runs a script with functions for the release "sluice".
func cluster(t *testing.T, script string) {
	t.Helper()
	host(t, `service=$1
		open=$(printf 'listeners.%s.allowInsecure=true\n' clients routers edge-routers | paste -sd,)
		ready() { kubectl rollout status statefulset/sluice --timeout 10m || { kubectl describe pods >pods.log; false; }; }
		release() {
			helm upgrade --install sluice "$1"/sluice-*.tgz --set image.pullPolicy=Never,service.clusterIP=$service "${@:2}"
			ready
		}
		uninstall() { helm uninstall sluice; kubectl delete pods --all --timeout 5m; }
		secret() { kubectl create secret generic "$@" --dry-run=client -o yaml | kubectl apply -f -; }
		# volume CLAIM provides a directory that belongs to root, as a new file system does.
		volume() {
			guest mkdir -p /volumes/$1/lost+found
			kubectl apply -f - <<-END
				apiVersion: v1
				kind: PersistentVolume
				metadata: {name: $1}
				spec:
				  capacity: {storage: 1Gi}
				  accessModes: [ReadWriteOnce]
				  local: {path: /volumes/$1}
				  claimRef: {namespace: default, name: $1}
				  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}
			END
		}
		# healthy [PATTERN] allows only the warnings that match.
		healthy() {
			eventually kubectl exec sluice-0 -- sluice stat problems --all
			kubectl get pods -o 'jsonpath={..restartCount}' | grep -x '[0 ]*'
			kubectl logs -l app.kubernetes.io/component=router --prefix --tail -1 >pods.log
			grep 'router ready' pods.log
			grep -E '\((warning|error|critical)\)' pods.log | fails grep -Ev "${1:-^$}"
		}
		`+script, serviceIP)
}

// This test runs alone, because with less than a core the pods miss their liveness probes.
func TestKubelet(t *testing.T) {
	if !isolated(t, buildForGuest, "kubelet", "kubectl", "etcd", "coredns", "helm") {
		return
	}
	step(t, "boot", boot)
	step(t, "control plane", startControlPlane)
	step(t, "node", startNode)
	step(t, "image with a volume", testImageWithVolume)
	step(t, "stored jobs", testStoredJobsOfTheChart)
	step(t, "installation", testDocumentedInstallation)
	step(t, "sites", testPodsAsSites)
	step(t, "secrets", testSecrets)
	step(t, "upgrade", testChartUpgrade)
	step(t, "work queue", testRollout)
	step(t, "healthy", func(t *testing.T) {
		cluster(t, `kubectl exec sluice-0 -- sluice receive greetings --count 1 --timeout 90s >received &
			kubectl exec sluice-1 -- sluice send greetings 'hello, world' --timeout 90s
			wait $!
			grep -x 'hello, world' received
			helm test sluice
			healthy 'kind=neighbor-down|released.*address=plain' # the rollout's old pods, and its control
			grep limit=512Mi pods.log`)
	})
}

// The commands and values come from the guide. This cluster does not enforce NetworkPolicies, so only the login keeps out
// the two routers beside the test.
func testDocumentedInstallation(t *testing.T) {
	cluster(t, `block() { awk -v n=$1 '/^\x60\x60\x60/ { fences++; next } fences == 2 * n - 1' "$ROOT/deploy/guide/kubernetes.md"; }
		mkdir guide
		block 1 >guide/secrets.sh
		block 2 | grep -v ^image: >guide/values.yaml
		(cd guide; echo secret | bash -e secrets.sh)
		secret login --from-literal username=alice --from-literal password=secret
		release "$WORK/dist" -f guide/values.yaml --set test.secretName=login
		block 4 | { cat; echo 'wait $!'; } | timeout 5m bash -e | grep -x 'hello, world'
		eventually messages --url amqps://alice:secret@$service --insecure
		helm test sluice
		healthy

		pod=$(kubectl get pod sluice-0 -o 'jsonpath={.status.podIP}')
		curl -f http://$pod:8672/metrics | grep -x 'sluice_mesh_routers 2'
		kubectl port-forward sluice-0 8673 >forward.log &
		eventually curl -fo console.html http://localhost:8673/console/
		kubectl exec sluice-0 -- sluice manage create --type address name=own prefix=own
		kill $!

		fails messages --url amqps://$service --insecure
		fails messages --url amqp://alice:secret@$service:5671
		printf '%s\n' 'router: {id: foreign, mode: interior}' "connector: [{host: $pod, port: 55672, role: inter-router}]" >interior.yaml
		printf '%s\n' 'router: {id: foreign-edge, mode: edge}' "connector: [{host: $pod, port: 45672, role: edge}]" >edge.yaml
		for mode in interior edge; do
			daemon $mode sluice run -c $mode.yaml --listen 127.0.0.1:0 --http none
			eventually grep 'connection failed' $mode.log
			kubectl exec sluice-0 -- sluice stat connections >connections
			grep sluice-1 connections
			fails grep foreign connections
			fails grep 'Connection Opened' $mode.log
			kill "$(cat $mode.pid)"
		done

		helm upgrade sluice "$WORK"/dist/sluice-*.tgz --reuse-values --set edge.replicas=1
		kubectl rollout status deployment/sluice-edge --timeout 10m
		edge=$(kubectl get service sluice-edge -o 'jsonpath={.spec.clusterIP}')
		eventually messages --url amqps://alice:secret@$edge --receive-url amqps://alice:secret@$service --insecure
		uninstall`)
}

func testChartUpgrade(t *testing.T) {
	cluster(t, `release "$OLD" --set "$open"
		eventually messages --url amqp://$service`)
	clients := steady.Start("orders", serviceURL, serviceURL)
	defer clients.End(t)
	cluster(t, `printf '%s\n' 'address {' 'prefix: jobs' 'workQueue: yes' '}' >jobs.conf
		printf '%s\n' 'address {' 'prefix: backlog' 'workQueue: yes' 'acceptWhen: queued' 'deadLetterAddress: failed' '}' >>jobs.conf
		printf '%s\n' 'address {' 'prefix: failed' 'workQueue: yes' '}' >>jobs.conf
		# The control of testRollout must not keep its messages.
		printf '%s\n' 'address {' 'prefix: plain' 'withoutReceiver: pause' '}' >>jobs.conf
		release "$WORK/dist" --reuse-values --set-file config=jobs.conf
		kubectl get statefulset sluice -o yaml >present
		fails grep volumeClaimTemplates present
		kubectl get pods -o 'jsonpath={..image}' >images
		fails grep -F :`+oldVersion+` images`)
}

func testRollout(t *testing.T) {
	queue, plain := steady.StartJobs("jobs", serviceURL), steady.StartJobs("plain", serviceURL)
	cluster(t, `kubectl get pods -o custom-columns=:metadata.uid --no-headers >former
		for pod in sluice-0 sluice-1; do kubectl exec $pod -- sluice send backlog "from $pod" --count 100 --timeout 90s; done
		kubectl rollout restart statefulset/sluice
		ready
		kubectl get pods -o yaml >present
		fails grep -Ff former present
		# The backlog had no worker during the rollout.
		kubectl exec sluice-0 -- sluice receive backlog --count 200 --timeout 90s >backlog
		for pod in sluice-0 sluice-1; do grep -c "from $pod" backlog | grep -x 100; done`)
	result, control := queue.End(), plain.End()
	t.Logf("work queue: %+v; an address that keeps no messages: %+v", result, control)
	if result.Done != result.Sent {
		t.Error("jobs are lost")
	}
	if result.Retries == 0 || control.Done == control.Sent {
		t.Error("the rollout has not disturbed the clients, so the test shows nothing")
	}
}

// This pod has the layout of deploy/Dockerfile, and an arbitrary user. The Secret sluice-mesh is that of the installation.
func testSecrets(t *testing.T) {
	cluster(t, `credentials() {
			certificate $1 $service
			echo secret | sluice users add users $1
			secret users --from-file=users
			secret tls --from-file=tls.crt=$1.pem --from-file=tls.key=$1.key
		}
		credentials alice
		release "$WORK/dist" --set replicas=1,users.secretName=users,tls.secretName=tls,mesh.secretName=sluice-mesh \
			--set podSecurityContext.runAsUser=123456 --set-string image.repository=localhost/dockerfile,image.tag=1
		eventually messages --url amqps://alice:secret@$service --cacert alice.pem
		healthy
		credentials bob
		eventually messages --url amqps://bob:secret@$service --cacert bob.pem
		uninstall`)
}

// Two pods join a mesh whose CA is outside the cluster. Their volumes belong to root.
func testPodsAsSites(t *testing.T) {
	cluster(t, `sluice mesh init paris --dir paris --address 192.0.2.1 --http none
		daemon paris sluice run -c paris/sluice.conf
		mkdir tokens
		for pod in sluice-0 sluice-1; do
			sluice mesh invite $pod --dir paris --client-hosts $service >tokens/$pod
			volume site-$pod
		done
		secret tokens --from-file=tokens
		release "$WORK/dist" --set replicas=2,mesh.join.secretName=tokens,mesh.join.clients=true,mesh.peers.paris.host=192.0.2.1
		echo 'user: [{name: alice, password: secret}]' >mesh.yaml
		eventually sluice mesh apply mesh.yaml --dir paris
		sluice receive home --count 1 --timeout 3m &
		eventually sluice send home hello --timeout 30s --url amqps://alice:secret@$service --cacert paris/ca.pem
		wait $!
		healthy

		# A pod is replaced while the CA is down.
		kill "$(cat paris.pid)"
		kubectl delete pod sluice-1
		eventually kubectl wait --for condition=Ready pod/sluice-1 --timeout 5m
		uninstall`)
}
