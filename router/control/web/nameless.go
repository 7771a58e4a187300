package web

import (
	"math"
	"net/http"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
)

// publicLabels are the labels whose values name no address, subscription, user, client or edge router. Any other label is private.
var publicLabels = []string{
	"by", "cause", "class", "direction", "id", "interior", "kind", "level", "mode", "next_hop", "outcome", "part", "profile", "quantile",
	"result", "router", "stage", "status", "version",
}

// worst has the gauges with private labels on which alerts depend. Without those labels, several series become one, which gets
// the most alarming of their values.
var worst = map[string]func(a, b float64) float64{
	"sluice_problem":                      math.Max,
	"sluice_subscription_absent_seconds":  math.Max,
	"sluice_subscription_ends_in_seconds": math.Min,
	"sluice_stored_oldest_seconds":        math.Max,
	"sluice_site_oldest_seconds":          math.Max,
	"sluice_site_problems":                math.Max,
	"sluice_site_recent_loss":             math.Max,
	"sluice_site_spool_blocked_queues":    math.Max,
}

// namelessHandler serves the metrics without the names of addresses and clients.
func (m *Metrics) namelessHandler() http.Handler {
	gather := prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := m.turns.Gather()
		return withoutNames(families), err
	})
	return promhttp.HandlerFor(gather, promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes})
}

func isPrivate(l *dto.LabelPair) bool { return !slices.Contains(publicLabels, l.GetName()) }

// withoutNames leaves out the families with private labels, except those in worst. It does not change its argument, which
// other requests share.
func withoutNames(families []*dto.MetricFamily) (public []*dto.MetricFamily) {
	hasNames := func(m *dto.Metric) bool { return slices.ContainsFunc(m.GetLabel(), isPrivate) }
	for _, f := range families {
		if combine := worst[f.GetName()]; combine != nil {
			public = append(public, merged(f, combine))
		} else if !slices.ContainsFunc(f.GetMetric(), hasNames) {
			public = append(public, f)
		}
	}
	return public
}

// merged returns a family of gauges without its private labels.
func merged(f *dto.MetricFamily, combine func(a, b float64) float64) *dto.MetricFamily {
	result := &dto.MetricFamily{Name: f.Name, Help: f.Help, Type: f.Type}
	byLabels := map[string]*dto.Gauge{}
	for _, m := range f.GetMetric() {
		labels, value := slices.DeleteFunc(slices.Clone(m.GetLabel()), isPrivate), m.GetGauge().GetValue()
		var key strings.Builder
		for _, l := range labels {
			key.WriteString(l.GetValue() + "\x00")
		}
		if g := byLabels[key.String()]; g != nil {
			g.Value = new(combine(g.GetValue(), value))
			continue
		}
		g := &dto.Gauge{Value: &value}
		byLabels[key.String()] = g
		result.Metric = append(result.Metric, &dto.Metric{Label: labels, Gauge: g})
	}
	return result
}
