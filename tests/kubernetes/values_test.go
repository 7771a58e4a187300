package kubernetes

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"sluice/router/control/config"
	"sluice/tests/harness"
)

// With each set of values, every object is what the API expects, and the objects fit together.
func TestValues(t *testing.T) {
	files, err := filepath.Glob("values/*.yaml")
	if err != nil || len(files) < 10 {
		t.Fatalf("%d sets of values, %v", len(files), err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".yaml"), func(t *testing.T) {
			values, err := os.ReadFile(file)
			must(t, err)
			all := render(t, string(values))
			open := map[string][]string{"open.yaml": {"clients", "routers", "edge-routers"}, "custom.yaml": {"web"}}[filepath.Base(file)]
			pods := 0
			for _, name := range slices.Sorted(maps.Keys(all)) {
				if o := all[name]; o.Kind == "StatefulSet" || o.Kind == "Deployment" {
					pods++
					checkPod(t, all, o, open...)
				}
			}
			if pods == 0 {
				t.Error("there are no pods")
			}
			for _, o := range all {
				checkService(t, all, o)
			}
		})
	}
}

// checkPod checks that a pod finds its files, and that its configuration has no mistake or warning. Other pods must
// log in at every AMQP listener, except at those named in open.
func checkPod(t *testing.T, all objects, o *object, open ...string) {
	pod := o.Spec.Template.Spec
	if pod.Grace <= 10 {
		t.Errorf("%s has only %d s for its shutdown", o.Metadata.Name, pod.Grace)
	}
	dir := t.TempDir()
	t.Setenv("RABBIT_PASSWORD", "secret")
	ports := 0
	for i := range max(o.Spec.Replicas, 1) {
		name := fmt.Sprintf("%s-%d", o.Metadata.Name, i)
		t.Setenv("POD_NAME", name)
		var files []string
		for _, arg := range pod.Containers[0].Args[1:] {
			if !strings.HasPrefix(arg, "-c=") {
				continue
			}
			file := filepath.Base(strings.ReplaceAll(arg, "$(POD_NAME)", name))
			text, there := all["ConfigMap "+pod.Volumes[0].ConfigMap.Name].Data[file]
			if !there {
				t.Fatalf("%s has no file %s", pod.Volumes[0].ConfigMap.Name, file)
			}
			files = append(files, filepath.Join(dir, file))
			must(t, os.WriteFile(files[len(files)-1], []byte(text), 0o600))
		}
		c, problems := config.Load(files, config.Options{Elsewhere: true})
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		if strings.TrimPrefix(c.Router.ID, "west-") != name {
			t.Errorf("router %s is called %s", name, c.Router.ID)
		}
		for _, w := range c.Warnings {
			t.Error(w)
		}
		ports = 0
		for _, l := range c.Listeners {
			if l.Host == "" {
				ports++
				if want := !slices.Contains(open, l.Name); (!l.HTTP || l.WebSockets) && l.AuthenticatePeer != want {
					t.Errorf("listener %s requires a login: %v, want %v", l.Name, l.AuthenticatePeer, want)
				}
			}
			for _, p := range pod.Containers[0].Ports {
				if fmt.Sprint(p.ContainerPort) == l.Port {
					ports--
				}
			}
		}
	}
	if ports != 0 {
		t.Errorf("%s: the ports of the container are not those of the listeners", o.Metadata.Name)
	}
}

// checkService checks that what a Service, and the like, selects is there and has its ports.
func checkService(t *testing.T, all objects, o *object) {
	if o.Kind != "Service" {
		return
	}
	want, _ := o.Spec.Selector.(map[string]any)
	found := false
	for _, p := range all {
		if p.Kind != "StatefulSet" && p.Kind != "Deployment" {
			continue
		}
		labels := map[string]any{}
		for k, v := range p.Spec.Template.Metadata.Labels {
			if want[k] != nil {
				labels[k] = v
			}
		}
		if !reflect.DeepEqual(labels, want) {
			continue
		}
		found = true
		for _, port := range o.Spec.Ports {
			there := false
			for _, c := range p.Spec.Template.Spec.Containers[0].Ports {
				there = there || c.Name == port.TargetPort
			}
			if !there {
				t.Errorf("Service %s leads to port %s, which %s does not have", o.Metadata.Name, port.TargetPort, p.Metadata.Name)
			}
		}
	}
	if !found {
		t.Errorf("Service %s leads nowhere", o.Metadata.Name)
	}
}

// A field that the API does not have is found.
func TestUnknownField(t *testing.T) {
	wrong := filepath.Join(t.TempDir(), "sluice")
	must(t, os.CopyFS(wrong, os.DirFS(chart)))
	file := filepath.Join(wrong, "templates/_pod.tpl")
	text, err := os.ReadFile(file)
	must(t, err)
	must(t, os.WriteFile(file, []byte(strings.Replace(string(text), "readOnlyRootFilesystem", "readOnlyRootFileSystem", 1)), 0o600))
	if out, err := run(t, wrong, "values/open.yaml"); err == nil || !strings.Contains(out, `unknown field "spec.template.spec.containers[0].securityContext.readOnlyRootFileSystem"`) {
		t.Errorf("%v\n%.500s", err, out)
	}
}

// A value that the chart does not have is a mistake, not ignored.
func TestUnknownValue(t *testing.T) {
	file := filepath.Join(t.TempDir(), "values.yaml")
	must(t, os.WriteFile(file, []byte("replica: 5\n"), 0o600))
	if out, err := run(t, chart, file); err == nil || !strings.Contains(out, "replica") {
		t.Errorf("%v\n%s", err, out)
	}
}

// What the notes tell newcomers to type is there.
func TestNotes(t *testing.T) {
	out, err := run(t, "-notes", chart, "values/open.yaml")
	must(t, err)
	for _, want := range []string{"exec sluice-0 -- sluice receive greetings", "exec sluice-1 -- sluice send greetings", "connect to amqp://sluice.default"} {
		if !strings.Contains(out, want) {
			t.Errorf("there is no %q in\n%s", want, out)
		}
	}
}

// The manifests for kubectl are those of the chart, and the chart has the alerts as they are.
func TestManifestsAreCurrent(t *testing.T) {
	deploy := filepath.Join(harness.Root(), "deploy")
	same := func(file, want string) {
		t.Helper()
		got, err := os.ReadFile(filepath.Join(deploy, "kubernetes", file))
		if err != nil || string(got) != want {
			t.Errorf("deploy/kubernetes/%s is old; run make manifests (%v)", file, err)
		}
	}
	alerts, err := os.ReadFile(filepath.Join(deploy, "alerts.yaml"))
	must(t, err)
	same("sluice/files/alerts.yaml", string(alerts))
	mesh, err := run(t, "-plain", chart, filepath.Join(deploy, "kubernetes/mesh.values.yaml"))
	must(t, err)
	same("mesh.yaml", mesh)
	edge, err := run(t, "-plain", chart, filepath.Join(deploy, "kubernetes/secure.values.yaml"))
	must(t, err)
	same("secure.yaml", edge)
}
