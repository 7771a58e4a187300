package kubernetes

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"sluice/tests/harness"
)

// chart is the folder of the chart.
var chart = filepath.Join(harness.Root(), "deploy/kubernetes/sluice")

func TestMain(m *testing.M) {
	code := m.Run()
	harness.Cleanup()
	os.Exit(code)
}

// program returns the program that renders the chart.
func program(t testing.TB) string { t.Helper(); return harness.Program(t, "tests/kubernetes/chart") }

// An object is one of Kubernetes. It has gone through strict decoding into its own type.
type object struct {
	Kind     string
	Metadata struct {
		Name string
	}
	Data map[string]string // of a ConfigMap
	Spec spec
}

// A spec has what the tests look at, of all kinds of objects.
type spec struct {
	Containers []container // of a Pod
	Replicas   int
	Selector   any
	Template   struct {
		Metadata struct{ Labels, Annotations map[string]string }
		Spec     podSpec
	}
	Ports []struct {
		TargetPort string `yaml:"targetPort"`
	}
	Claims   []claim  `yaml:"volumeClaimTemplates"`
	DNSNames []string `yaml:"dnsNames"`
}

type claim struct {
	Metadata struct{ Name string }
	Spec     struct {
		Class     string `yaml:"storageClassName"`
		Resources struct{ Requests struct{ Storage string } }
	}
}

type container struct {
	Readiness struct {
		Get struct{ Path string } `yaml:"httpGet"`
	} `yaml:"readinessProbe"`
	Args  []string
	Env   []struct{ Name, Value string }
	Ports []struct {
		Name          string
		ContainerPort int `yaml:"containerPort"`
	}
	VolumeMounts []struct {
		Name      string
		MountPath string `yaml:"mountPath"`
	} `yaml:"volumeMounts"`
}

type podSpec struct {
	Grace    int `yaml:"terminationGracePeriodSeconds"`
	Security struct {
		FSGroup int `yaml:"fsGroup"`
	} `yaml:"securityContext"`
	Init       []container `yaml:"initContainers"`
	Containers []container
	Volumes    []struct {
		Name      string
		ConfigMap struct{ Name string } `yaml:"configMap"`
		Secret    struct {
			Name string `yaml:"secretName"`
		}
	}
}

// objects are what a release consists of, by kind and name.
type objects map[string]*object

// render renders the chart with values in YAML. It fails if an object is not what the API says.
func render(t testing.TB, values string) objects {
	t.Helper()
	file := filepath.Join(t.TempDir(), "values.yaml")
	if err := os.WriteFile(file, []byte(values), 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := run(t, chart, file)
	if err != nil {
		t.Fatal(err, out)
	}
	all := objects{}
	for _, text := range strings.Split("\n"+out, "\n---\n")[1:] {
		o := new(object)
		if err := yaml.Unmarshal([]byte(text), o); err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		name := o.Kind + " " + o.Metadata.Name
		if all[name] != nil {
			t.Errorf("there are two objects %s", name)
		}
		all[name] = o
	}
	return all
}

func run(t testing.TB, args ...string) (output string, err error) {
	t.Helper()
	args = append([]string{"-helm", harness.Tool(t, "helm")}, args...)
	cmd := exec.Command(program(t), args...)
	var errors strings.Builder
	cmd.Stderr = &errors
	out, err := cmd.Output()
	return string(out) + errors.String(), err
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
