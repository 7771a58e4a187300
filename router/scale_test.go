//go:build unix

package router

import (
	"fmt"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"sluice/router/control/config"
	"sluice/router/control/store"
)

// manySections returns n sections of a type, which all refer to the same entity.
func manySections(b *testing.B, section string, n, version int) *config.Config {
	var text strings.Builder
	text.WriteString(item{"policy", 0}.text(2))
	for i := (item{section, 0}).ref(); i.section != ""; i = i.ref() {
		text.WriteString(i.text(2))
	}
	sample := strings.NewReplacer("sslProfile: e<n>", "sslProfile: e0", "Plugin: e<n>", "Plugin: e0", "Name: e<n>", "Name: e0",
		"h<v>", "h<n>v<v>", "localhost,port: 1<n><v>", "h<n>,port: <v>").Replace(samples[section].text)
	parts := strings.Split(section+" {\n"+item{}.fill(strings.ReplaceAll(sample, "<n>", "@"), version)+"\n}\n", "@")
	for i := range n {
		text.WriteString(strings.Join(parts, fmt.Sprint(i)))
	}
	c, problems := config.LoadText("many.conf", text.String(), config.Options{ID: "R"})
	noError(b, problems.Err())
	return c
}

// BenchmarkManySections reports the CPU time per entity, without parsing, of start-up, a reload
// that changes all, one that removes all, and CREATE. None should grow with their number.
func BenchmarkManySections(b *testing.B) {
	for _, section := range store.New().Sections() {
		for n := 10_000; n <= 100_000 && !(item{section, 0}).singleton(); n *= 10 {
			b.Run(fmt.Sprint(section, "/", n), func(b *testing.B) {
				first, second, none, parsed := manySections(b, section, n, 2), manySections(b, section, n, 3), manySections(b, section, 0, 2), store.New()
				_, err := parsed.Load(first)
				noError(b, err)
				values := parsed.Table(section).Views()
				measure := func(name string, f func()) {
					var before, after syscall.Rusage
					runtime.GC()
					noError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &before))
					f()
					noError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &after))
					noError(b, err)
					b.ReportMetric(float64(after.Utime.Nano()-before.Utime.Nano())/1e3/float64(n), "µs/"+name)
				}
				for b.Loop() {
					var r *Router
					measure("start", func() { r, err = New(Options{Config: first, Sockets: new(fakePorts), Embedded: true}) })
					measure("change", func() { _, err = r.Reload(second) })
					measure("remove", func() { _, err = r.Reload(none) })
					measure("create", func() {
						for i := 0; i < n && err == nil; i++ {
							_, err = r.store.Table(section).CreateAny(values[i])
						}
					})
					noError(b, r.Close())
				}
			})
		}
	}
}
