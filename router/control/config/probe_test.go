package config

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// nameServerWithoutNames returns a connection to a DNS server that answers one query with "no such name".
func nameServerWithoutNames() (net.Conn, error) {
	here, there := net.Pipe()
	go func() {
		defer func() { _ = there.Close() }()
		query := make([]byte, 2, 2+1<<16)
		if _, err := io.ReadFull(there, query); err != nil {
			return
		}
		query = query[:2+int(query[0])<<8+int(query[1])]
		if _, err := io.ReadFull(there, query[2:]); err == nil {
			query[4], query[5] = 0x85, 0x83 // the flags of an authoritative NXDOMAIN
			_, _ = there.Write(query)
		}
	}()
	return here, nil
}

func TestProbeWarnsOfUnknownHosts(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("replaces the name server of Go's own resolver")
	}
	const text = `listener: [{host: a.invalid, port: 1, allowInsecure: yes}, {host: 127.0.0.1, port: 2}, {host: b.invalid, port: 3, allowInsecure: yes}]
policy: {enableVhostPolicy: true}
vhost: {hostname: v, groups: {g: {users: u, remoteHosts: c.invalid}}}`
	usual := net.DefaultResolver
	t.Cleanup(func() { net.DefaultResolver = usual })
	for _, c := range []struct {
		name  string
		probe bool
		dial  func() (net.Conn, error)
		want  []string
	}{
		{"without probing", false, nameServerWithoutNames, nil},
		{"unknown names", true, nameServerWithoutNames, []string{"1:19 a.invalid", "1:95 b.invalid", "3:58 c.invalid"}},
		{"an outage is reported once", true, func() (net.Conn, error) { return nil, errors.New("down") }, []string{"1:19 a.invalid"}},
	} {
		net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) { return c.dial() }}
		cfg, problems := LoadText("a.yaml", text, Options{ID: "R", Probe: c.probe})
		if cfg == nil {
			t.Fatal(problems)
		}
		var got []string
		for _, p := range cfg.Warnings {
			if why, is := strings.CutPrefix(p.Text, "the router cannot start on this machine now: "); is {
				got = append(got, fmt.Sprintf("%d:%d %s", p.Pos.Line, p.Pos.Column, regexp.MustCompile(`\w\.invalid`).FindString(why)))
			}
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.name, diff)
		}
	}
}
