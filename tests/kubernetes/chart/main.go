package main

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"regexp"
	"strings"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	"sigs.k8s.io/json"
	"sigs.k8s.io/yaml"
)

func main() {
	log.SetFlags(0)
	plain := flag.Bool("plain", false, "write what kubectl needs: no tests")
	release := flag.String("release", "sluice", "name of the release")
	notes := flag.Bool("notes", false, "write the notes in place of the objects")
	helm := flag.String("helm", "helm", "path of Helm 4")
	flag.Parse()
	if flag.NArg() < 1 || flag.NArg() > 2 {
		log.Fatal("usage: chart [flags] CHART [VALUES]")
	}
	r, err := render(*helm, *release, flag.Arg(0), flag.Arg(1))
	if err != nil {
		log.Fatal(err)
	}
	if *notes {
		fmt.Print(r.Info.Notes)
		return
	}
	if err := write(os.Stdout, r, *plain); err != nil {
		log.Fatal(err)
	}
}

// A rendering is Helm's description of a release.
type rendering struct {
	Manifest string
	Hooks    []struct{ Manifest string }
	Info     struct{ Notes string }
}

// render runs a client-side dry run, which contacts no cluster and, unlike "helm template", includes the notes.
func render(helm, release, chart, values string) (r rendering, err error) {
	cmd := exec.Command(helm, "install", release, chart, "--dry-run=client", "--namespace=default", "--output=json", "--kubeconfig="+os.DevNull)
	if values != "" {
		cmd.Args = append(cmd.Args, "--values", values)
	}
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return r, fmt.Errorf("%s: %w", cmd, err)
	}
	err = yaml.Unmarshal(out, &r)
	return r, err
}

var sourceComment = regexp.MustCompile(`(?m)^# Source: .*\n`)

// write writes the objects of a release, and fails if one is not what the API says.
func write(w io.Writer, r rendering, plain bool) error {
	manifest := sourceComment.ReplaceAllString(r.Manifest, "")
	if plain {
		manifest = strings.ReplaceAll(manifest, "app.kubernetes.io/managed-by: Helm", "app.kubernetes.io/managed-by: kubectl")
	} else {
		for _, hook := range r.Hooks {
			manifest += "\n---\n" + hook.Manifest
		}
	}
	for text := range strings.SplitSeq("\n"+manifest, "\n---\n") {
		if text = strings.TrimSpace(text); text == "" {
			continue
		}
		if err := check([]byte(text)); err != nil {
			return fmt.Errorf("%w in\n%s", err, text)
		}
		if _, err := fmt.Fprintf(w, "---\n%s\n", text); err != nil {
			return err
		}
	}
	return nil
}

// types are those of the objects that the chart may have.
var types = map[string]func() any{
	"v1 ConfigMap":                            func() any { return new(core.ConfigMap) },
	"v1 Pod":                                  func() any { return new(core.Pod) },
	"v1 Service":                              func() any { return new(core.Service) },
	"v1 ServiceAccount":                       func() any { return new(core.ServiceAccount) },
	"apps/v1 Deployment":                      func() any { return new(apps.Deployment) },
	"apps/v1 StatefulSet":                     func() any { return new(apps.StatefulSet) },
	"policy/v1 PodDisruptionBudget":           func() any { return new(policy.PodDisruptionBudget) },
	"networking.k8s.io/v1 NetworkPolicy":      func() any { return new(networking.NetworkPolicy) },
	"cert-manager.io/v1 Certificate":          func() any { return new(certmanager.Certificate) },
	"cert-manager.io/v1 Issuer":               func() any { return new(certmanager.Issuer) },
	"monitoring.coreos.com/v1 PodMonitor":     func() any { return new(monitoring.PodMonitor) },
	"monitoring.coreos.com/v1 PrometheusRule": func() any { return new(monitoring.PrometheusRule) },
}

type header struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Metadata   struct {
		Name string `json:"name"`
	} `json:"metadata"`
}

// check decodes an object into its own type. Fields that the type does not have, and fields that are there twice, are errors.
func check(text []byte) error {
	var h header
	data, err := yaml.YAMLToJSONStrict(text)
	if err != nil {
		return err
	}
	if err := json.UnmarshalCaseSensitivePreserveInts(data, &h); err != nil {
		return err
	}
	kind := types[h.APIVersion+" "+h.Kind]
	if kind == nil || h.Metadata.Name == "" {
		return fmt.Errorf("%q of kind %q and version %q is not expected", h.Metadata.Name, h.Kind, h.APIVersion)
	}
	strict, err := json.UnmarshalStrict(data, kind())
	return cmp.Or(err, first(strict))
}

func first(errs []error) error {
	if len(errs) == 0 {
		return nil
	}
	return errs[0]
}
