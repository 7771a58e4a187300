package router

import (
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"sluice/amqp/amqptest"
	"sluice/amqp/frames"
)

func TestClientsLeaveDescriptors(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	r, end := startLoggedWith(t, load(t, "listener {\nhost: 127.0.0.1\nport: 0\n}\n"))
	connect := func(container string) error {
		c, err := net.Dial("tcp", r.Addrs()[0].String())
		check(err)
		defer func() { _ = c.Close() }()
		hello := frames.AppendFrame(amqptest.Header(frames.ProtoAMQP), frames.TypeAMQP, 0, amqptest.Open(container))
		_, err = c.Write(frames.AppendFrame(hello, frames.TypeAMQP, 0, &frames.Close{}))
		check(err)
		answer, err := io.ReadAll(c)
		check(err)
		if len(answer) == 0 || strings.Contains(string(answer), "amqp:resource-limit-exceeded") {
			return fmt.Errorf("refused with %q", answer)
		}
		return nil
	}
	var limit syscall.Rlimit
	check(syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	check(syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: 512, Max: limit.Max}))
	defer func() { check(syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit)) }()
	var files []*os.File
	for len(files) == 0 || files[len(files)-1].Fd() < 400 {
		f, err := os.Open(os.DevNull)
		check(err)
		files = append(files, f)
	}
	if err := connect("app"); err == nil || !strings.Contains(err.Error(), "too many open files") {
		t.Errorf("a client on a reserved descriptor: %v", err)
	}
	check(connect("sluice-stat-1"))
	for _, f := range files {
		check(f.Close())
	}
	check(connect("app"))
	if log := end(); !strings.Contains(log, "LimitNOFILE") {
		t.Error(log)
	}
}
