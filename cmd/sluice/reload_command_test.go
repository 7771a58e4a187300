package main

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"sluice/cmd/internal/command"
	"sluice/router"
	"sluice/router/control/config"
)

func TestReloadCommand_EmbeddedRouter(t *testing.T) {
	r := serveRouter(t, yamlConfig(t, "listener: {"+loopback+"}"))
	if out, _, status := typed("reload", "-u", r.URL()); status != command.ExitFailed || !strings.Contains(out, "no configuration files to reload") {
		t.Errorf("status %d: %s", status, out)
	}
}

// The reply withholds texts even if the program that serves the reload does not.
func TestReloadCommand_WithoutFileAccess(t *testing.T) {
	r := serveRouter(t, yamlConfig(t, "router: {managementFileAccess: none}\nlistener: {"+loopback+"}"))
	r.OnReloadRequest(func(bool) (router.Reloaded, config.Problems, error) {
		return router.Reloaded{Failed: []string{"hunter2"}}, nil, config.Problems{{Pos: config.Position{File: "x.conf", Line: 7}, Text: "hunter2"}}
	})
	if out, _, status := typed("reload", "-u", r.URL()); status != command.ExitFailed || !strings.Contains(out, "x.conf:7") || strings.Contains(out, "hunter2") {
		t.Errorf("status %d: %s", status, out)
	}
}

func TestReloadCommand_NeedsTheRightToChange(t *testing.T) {
	r := serveRouter(t, yamlConfig(t, "listener: {"+loopback+"}\npolicy: {enableVhostPolicy: true}\n"+
		"vhost: [{hostname: $default, allowUnknownUser: true, groups: {$default: {remoteHosts: '*', sources: '*', targets: '*', allowDynamicSource: true, allowAnonymousSender: true, allowManagementChanges: false}}}]"))
	r.OnReloadRequest(func(bool) (router.Reloaded, config.Problems, error) {
		t.Error("the router has reloaded")
		return router.Reloaded{}, nil, nil
	})
	if out, errs, status := typed("reload", "-u", r.URL()); status != command.ExitFailed || !strings.Contains(out, "403") {
		t.Errorf("status %d: %s%s", status, out, errs)
	}
}

func TestReloadCommand_AtASite(t *testing.T) {
	dir := t.TempDir()
	if out, errs, status := typed(append([]string{"mesh", "init", "paris", "--dir", dir}, strings.Fields("--address 127.0.0.1:1 --mesh-listen 127.0.0.1:0 --listen 127.0.0.1:0 --http none")...)...); status != command.ExitOK {
		t.Fatal(out, errs)
	}
	c, problems := config.Load([]string{filepath.Join(dir, "sluice.conf")}, config.Options{})
	if c == nil {
		t.Fatal(problems)
	}
	r, err := router.Start(router.Options{Config: c})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	r.OnReloadRequest(func(bool) (router.Reloaded, config.Problems, error) {
		err := errors.New("hunter3")
		r.ReloadFailed(err)
		return router.Reloaded{}, config.Problems{{Pos: config.Position{File: "x.conf", Line: 7}, Warning: true, Text: "hunter2"}}, err
	})
	url := "amqp://" + r.Addrs()[0].String()
	if out, _, status := typed("reload", "-u", url); status != command.ExitFailed || !strings.Contains(out, "x.conf:7: warning: hunter2") || !strings.Contains(out, "failed: hunter3") {
		t.Errorf("status %d: %s", status, out)
	}
	if out, _, _ := typed("stat", "problems", "-u", url); strings.Contains(out, "hunter") || !strings.Contains(out, "withholds") {
		t.Errorf("the problems are: %s", out)
	}
}
