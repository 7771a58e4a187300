package kubernetes

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"sluice/tests/harness"
)

// A cluster runs the pods of a release as processes. Each has an address of its own on the loopback, so that all can have the
// ports of the chart. In place of DNS, addresses are put for the names of hosts.
type cluster struct {
	t       testing.TB
	objects objects
	network string // the first three parts of all addresses
	secrets map[string]*secret
	claims  map[string]string // the directories of persistent volumes

	mu   sync.Mutex // guards the fields below
	pods map[string]*harness.Binary
	next int // which pod the Service takes
}

func newCluster(t testing.TB, values string) *cluster {
	t.Helper()
	c := &cluster{t: t, objects: render(t, values), secrets: map[string]*secret{}, claims: map[string]string{}, pods: map[string]*harness.Binary{}}
	c.network = fmt.Sprintf("127.%d.%d.", 1+rand.IntN(250), rand.IntN(250))
	l, err := net.Listen("tcp", c.network+"10:0")
	if err != nil {
		t.Skip("the loopback of this system has one address only")
	}
	l.Close()
	return c
}

// A secret is a Secret, in a folder that looks as the kubelet makes it: files are links through a link, so that all change
// at once.
type secret struct {
	t   testing.TB
	dir string
	age int
}

// secret makes a Secret, or changes it.
func (c *cluster) secret(name string, files map[string]string) {
	c.t.Helper()
	s := c.secrets[name]
	if s == nil {
		s = &secret{t: c.t, dir: c.t.TempDir()}
		c.secrets[name] = s
	}
	s.age++
	data := fmt.Sprintf("..%d", s.age)
	must(c.t, os.Mkdir(filepath.Join(s.dir, data), 0o700))
	for file, text := range files {
		must(c.t, os.WriteFile(filepath.Join(s.dir, data, file), []byte(text), 0o600))
		os.Symlink("..data/"+file, filepath.Join(s.dir, file))
	}
	must(c.t, os.Symlink(data, filepath.Join(s.dir, "..new")))
	must(c.t, os.Rename(filepath.Join(s.dir, "..new"), filepath.Join(s.dir, "..data")))
}

// address is the address of a pod of the StatefulSet.
func (c *cluster) address(number string) string { return c.network + "1" + number }

var hosts = regexp.MustCompile(`\bhost: \S+`)

// host puts an address for the name of a host in a line of the configuration.
func (c *cluster) host(own, line string) string {
	name := strings.TrimPrefix(line, "host: ")
	pod, service, _ := strings.Cut(name, ".")
	switch {
	case name == `""` || name == "127.0.0.1":
		return "host: " + own
	case strings.HasPrefix(name, c.network): // a machine outside the cluster
		return line
	case c.objects["Service "+service] != nil:
		return "host: " + c.address(pod[strings.LastIndex(pod, "-")+1:])
	case c.objects["Service "+name] != nil:
		return "host: " + c.address("0")
	}
	c.t.Errorf("nothing in the release is called %s", name)
	return line
}

// mount returns what replaces the mount paths of a pod's container with directories.
func (c *cluster) mount(owner, name string, box container) *strings.Replacer {
	c.t.Helper()
	pod := c.objects[owner].Spec.Template.Spec
	paths := []string{}
	for _, m := range box.VolumeMounts {
		for _, template := range c.objects[owner].Spec.Claims {
			if template.Metadata.Name != m.Name {
				continue
			}
			claim := m.Name + "-" + name
			if c.claims[claim] == "" {
				c.claims[claim] = c.t.TempDir()
			}
			paths = append(paths, m.MountPath+"/", c.claims[claim]+"/")
		}
		for _, v := range pod.Volumes {
			if v.Name != m.Name {
				continue
			}
			dir := c.t.TempDir()
			if v.Secret.Name != "" {
				if c.secrets[v.Secret.Name] == nil {
					c.t.Fatalf("%s wants the Secret %s", name, v.Secret.Name)
				}
				dir = c.secrets[v.Secret.Name].dir
			}
			paths = append(paths, m.MountPath+"/", dir+"/")
		}
	}
	return strings.NewReplacer(paths...)
}

// arguments returns those of a container in a pod.
func arguments(box container, pod string, mounted *strings.Replacer) (args []string) {
	for _, a := range box.Args {
		args = append(args, mounted.Replace(strings.ReplaceAll(a, "$(POD_NAME)", pod)))
	}
	return args
}

// start starts a pod of a StatefulSet or Deployment, with the arguments, variables and files that it has.
func (c *cluster) start(owner, name, address string) *harness.Binary {
	c.t.Helper()
	pod := c.objects[owner].Spec.Template.Spec
	for _, box := range pod.Init {
		args := arguments(box, name, c.mount(owner, name, box))
		if out, err := exec.Command(harness.Path(c.t), args...).CombinedOutput(); err != nil {
			c.t.Fatalf("the init container of %s: %v\n%s", name, err, out)
		}
	}
	box := pod.Containers[0]
	mounted := c.mount(owner, name, box)
	for file, text := range c.objects["ConfigMap "+pod.Volumes[0].ConfigMap.Name].Data {
		text = hosts.ReplaceAllStringFunc(mounted.Replace(text), func(line string) string { return c.host(address, line) })
		must(c.t, os.WriteFile(mounted.Replace("/etc/sluice/config/"+file), []byte(text), 0o600))
	}
	args := arguments(box, name, mounted)[1:]
	env := []string{"POD_NAME=" + name}
	for _, variable := range box.Env {
		if variable.Name == "STATE_DIRECTORY" {
			env = append(env, variable.Name+"="+mounted.Replace(variable.Value+"/"))
		}
	}
	p := harness.Start(c.t, "# All is in the files of the pod.\n", harness.Args(args...), harness.Env(env...))
	c.mu.Lock()
	c.pods[name] = p
	c.mu.Unlock()
	return p
}

// router starts a router of the mesh.
func (c *cluster) router(i int) *harness.Binary {
	c.t.Helper()
	return c.start("StatefulSet sluice", fmt.Sprintf("sluice-%d", i), c.address(fmt.Sprint(i)))
}

// stop ends routers as the kubelet does.
func (c *cluster) stop(numbers ...int) {
	c.t.Helper()
	var all sync.WaitGroup
	for _, i := range numbers {
		name := fmt.Sprintf("sluice-%d", i)
		c.mu.Lock()
		p := c.pods[name]
		delete(c.pods, name)
		c.mu.Unlock()
		all.Go(p.Stop)
	}
	all.Wait()
}

// service returns the URL of a router that is ready, each time of another one.
func (c *cluster) service() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	for range 100 {
		c.next++
		if p := c.pods[fmt.Sprintf("sluice-%d", c.next%5)]; p != nil {
			if status, _ := p.Get("/readyz"); status == 200 {
				return p.URL()
			}
		}
	}
	return "amqp://" + c.address("0") + ":5672"
}

// probe runs the readiness probe of an interior router.
func (c *cluster) probe(p *harness.Binary) (int, string) {
	return p.Get(c.objects["StatefulSet sluice"].Spec.Template.Spec.Containers[0].Readiness.Get.Path)
}

// ready waits until a router is ready.
func (c *cluster) ready(p *harness.Binary) {
	c.t.Helper()
	if !harness.Eventually(harness.Patience, func() bool { status, _ := c.probe(p); return status == 200 }) {
		c.t.Fatalf("a router is not ready\n%s", p.Log())
	}
}

// well waits until there are n routers, all of which know all others and have no problem with the mesh.
func (c *cluster) well(n int) {
	c.t.Helper()
	wrong := ""
	if !harness.Eventually(harness.Patience, func() bool { wrong = c.wrong(n); return wrong == "" }) {
		c.t.Fatal(wrong)
	}
}

func (c *cluster) wrong(n int) string {
	if len(c.pods) != n {
		return fmt.Sprintf("%d routers run, not %d", len(c.pods), n)
	}
	for name, p := range c.pods {
		m := p.Metrics()
		if got := int(m["sluice_mesh_routers"]); got != n-1 {
			return fmt.Sprintf("%s knows %d of %d others", name, got, n-1)
		}
		for _, kind := range []string{"lost-router", "failing-connector"} {
			if v, there := m[`sluice_problems{kind="`+kind+`"}`]; v != 0 || !there {
				return fmt.Sprintf("%s has the problem %s (%v)", name, kind, there)
			}
		}
	}
	return ""
}
