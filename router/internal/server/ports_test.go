package server

import (
	"syscall"
	"testing"

	"sluice/router/control/config"
	"sluice/router/control/store"
)

func load(t *testing.T, text string) *config.Config {
	t.Helper()
	c, problems := config.LoadText("x.conf", text, config.Options{ID: "R"})
	if c == nil {
		t.Fatal(problems)
	}
	return c
}

// A port that cannot be had is told with what helps.
func TestListenErrors(t *testing.T) {
	byDefault := config.Default("h").Listeners
	file := load(t, "listener {\nhost: 127.0.0.1\n}\n").Listeners[0]
	for _, test := range []struct {
		l    config.Listener
		err  error
		want string
	}{
		{byDefault[0], syscall.EADDRINUSE, "the default configuration: cannot listen on 127.0.0.1:5672: address already in use; stop the process that uses the port, or use --listen HOST:PORT"},
		{byDefault[1], syscall.EADDRINUSE, "the default configuration: cannot listen on 127.0.0.1:8672: address already in use; stop the process that uses the port, or use --http HOST:PORT, or --http none"},
		{file, syscall.EADDRINUSE, "x.conf:1:1: cannot listen on 127.0.0.1:5672: address already in use; stop the process that uses the port"},
		{file, syscall.EADDRNOTAVAIL, "x.conf:1:1: cannot listen on 127.0.0.1:5672: this host does not have that address"},
		{file, syscall.EACCES, "x.conf:1:1: cannot listen on 127.0.0.1:5672: permission denied; give the process CAP_NET_BIND_SERVICE, or use port 1024 or a higher one"},
	} {
		if got := listenError(&store.Tx{Startup: true}, &test.l, "", test.err).Error(); got != test.want {
			t.Errorf("%s\nwant %s", got, test.want)
		}
	}
}
