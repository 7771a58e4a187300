package router

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"os"
	"runtime"
	"runtime/debug"
	"sync"
	"testing"

	"github.com/rs/zerolog"

	"sluice/buffers"
)

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestEmbeddedRoutersLeaveTheHostAlone(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(77))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(8 << 30))
	limited, err := Start(Options{Config: load(t, "router {\nmemoryLimit: 64Mi\n}\nlistener {\nhost: 127.0.0.1\nport: 0\n}\n")})
	noError(t, err)
	other, err := Start(Options{})
	noError(t, err)
	hostHeap := make([]byte, 128<<20)
	runtime.GC()
	limited.memory.watch()
	if limited.memory.pool.Short() {
		t.Error("the host's heap counts against the router's limit")
	}
	runtime.KeepAlive(hostHeap)
	greet(t, other)
	noError(t, other.Close())
	greet(t, limited)
	if own, others := limited.memory.pool.Limit(), other.memory.pool.Limit(); own != inUse(64<<20) || others != 0 {
		t.Errorf("the routers have the limits %d and %d", own, others)
	}
	noError(t, limited.Close())
	got := fmt.Sprint(debug.SetGCPercent(77), debug.SetMemoryLimit(-1)>>30, buffers.Limit(), " ", zerolog.LevelFieldMarshalFunc(zerolog.WarnLevel))
	if got != "77 8 0 warn" {
		t.Errorf("GC percentage, runtime limit, buffer limit and level name: %s", got)
	}
}

func TestCloseInEveryPhase(t *testing.T) {
	for _, run := range []bool{false, true} {
		r, err := New(Options{Embedded: true})
		noError(t, err)
		web := load(t, "listener {\nhost: 127.0.0.1\nport: 0\nhttp: yes\n}\n").Listeners[0]
		noError(t, r.CreateListener(web))
		var wg sync.WaitGroup
		if run {
			wg.Go(func() { _ = r.Run(t.Context()) })
			response, err := http.Get("http://" + r.HTTPAddrs()[0].String() + "/healthz")
			noError(t, err)
			noError(t, response.Body.Close())
		}
		wg.Go(func() { _ = r.Close() })
		noError(t, r.Close())
		wg.Wait()
		for _, a := range append(r.Addrs(), r.HTTPAddrs()...) {
			l, err := net.Listen("tcp", a.String())
			noError(t, err)
			noError(t, l.Close())
		}
		if r.Ready() || r.Run(t.Context()) == nil || r.CreateListener(web) == nil || len(r.Listeners()) != 2 {
			t.Errorf("run=%v: the router is usable after Close", run)
		}
	}
}

func TestDefaultLogsFollowTheConfiguration(t *testing.T) {
	file := t.TempDir() + "/log"
	r, err := Start(Options{Config: load(t, "log {\nmodule: DEFAULT\noutputFile: "+file+"\n}\n")})
	noError(t, err)
	noError(t, r.Close())
	if text, err := os.ReadFile(file); !bytes.Contains(text, []byte("(notice) router ready")) {
		t.Errorf("%s, %v", text, err)
	}
}
