package main

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

const chartDir = "deploy/kubernetes/sluice"

// imageTag returns the version with "+" replaced by "-", because an image tag may not contain "+".
func (r *release) imageTag() string { return strings.ReplaceAll(r.version, "+", "-") }

// chartFiles returns the Helm chart, with the version and image tag of this release.
func (r *release) chartFiles(to string) ([]entry, error) {
	text, err := os.ReadFile(filepath.Join(r.root, chartDir, "Chart.yaml"))
	if err != nil {
		return nil, err
	}
	for key, value := range map[string]string{"version": r.version, "appVersion": r.imageTag()} {
		text = regexp.MustCompile(`(?m)^`+key+`:.*`).ReplaceAllLiteral(text, fmt.Appendf(nil, "%s: %q", key, value))
	}
	if err := r.keep("Chart.yaml", string(text)); err != nil {
		return nil, err
	}
	list, err := below(filepath.Join(r.root, chartDir), to)
	for i := range list {
		if list[i].to == path.Join(to, "Chart.yaml") {
			list[i].from = filepath.Join(r.work, "Chart.yaml")
		}
	}
	return list, err
}

// chart writes the chart archive, as "helm package" would, but reproducibly.
func (r *release) chart() error {
	list, err := r.chartFiles("sluice")
	if err != nil {
		return err
	}
	return r.tarball("sluice-"+r.version+".tgz", list)
}
