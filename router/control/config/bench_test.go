//go:build unix

package config

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"
	"time"
)

// scaled has sections for each type that can be repeated. Every @ becomes a number, and IP a loopback address.
var scaled = []struct{ name, sections string }{
	{"address", "address {;prefix: a@;}"},
	{"linkRoute", "linkRoute {;prefix: a@/$cbs;direction: in;connection: c@;};connector {;name: c@;connectionPerClient: no;role: route-container;}"},
	{"autoLink", "autoLink {;address: a@;direction: in;containerId: c;}"},
	{"exchange", "exchange {;name: x@;address: a@;}"},
	{"binding", "binding {;exchangeName: x@;nextHopAddress: b;};exchange {;name: x@;address: a@;}"},
	{"vhost", `vhost {;hostname: v@;aliases: w@;groups: {"g": {"users": "u", "remoteHosts": "*"}};}`},
	{"listener", "listener {;host: IP;policyVhost: v@;};vhost {;hostname: v@;}"},
	{"connector", "connector {;host: IP;};listener {;host: IP;}"},
	{"sslProfile", "sslProfile {;name: p@;};connector {;name: c@;sslProfile: p@;}"},
	{"authServicePlugin", "authServicePlugin {;name: s@;host: IP;};listener {;host: IP;saslPlugin: s@;}"},
	{"oauthProvider", "oauthProvider {;name: o@;issuer: https://IP;audiences: a;};listener {;host: IP;oauthProvider: o@;}"},
	{"proxyProfile", "proxyProfile {;name: p@;host: IP;port: 3128;};connector {;name: c@;proxyProfile: p@;}"},
	{"mistakes", "listener {;host: IP;saslPlugin: s;};log {;module: HTTP;};policy {;};router {;}"},
}

// BenchmarkLoad reports the CPU time to load 10,000 and 100,000 entities, and its ratio, which is 10 if the cost is linear.
func BenchmarkLoad(b *testing.B) {
	for _, s := range scaled {
		b.Run(s.name, func(b *testing.B) {
			paths := writeScaled(b, s.sections)
			load := func(paths []string) float64 {
				debug.FreeOSMemory()
				start := cpuSeconds(b)
				if _, problems := Load(paths, Options{}); problems != nil && s.name != "mistakes" {
					b.Fatal(problems[0])
				}
				return cpuSeconds(b) - start
			}
			var small, large float64
			for b.Loop() {
				small += load(paths[:1])
				large += load(paths)
			}
			b.ReportMetric(small/float64(b.N), "cpu-s/10k")
			b.ReportMetric(large/float64(b.N), "cpu-s/100k")
			b.ReportMetric(large/small, "ratio")
		})
	}
}

// writeScaled writes ten files of 10,000 copies each.
func writeScaled(b *testing.B, sections string) (paths []string) {
	text := []byte("policy {\nenableVhostPolicy: yes\nenableVhostNamePatterns: yes\n}\n")
	sections = strings.ReplaceAll(sections+";", ";", "\n")
	for i := 1; i <= 100_000; i++ {
		ip := fmt.Sprintf("127.%d.%d.%d", i>>16, i>>8&255, i&255)
		text = append(text, strings.ReplaceAll(strings.ReplaceAll(sections, "@", fmt.Sprint(i)), "IP", ip)...)
		if i%10_000 == 0 {
			path := filepath.Join(b.TempDir(), "a.conf")
			if err := os.WriteFile(path, text, 0o600); err != nil {
				b.Fatal(err)
			}
			paths, text = append(paths, path), nil
		}
	}
	return paths
}

func cpuSeconds(b *testing.B) float64 {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()).Seconds()
}
