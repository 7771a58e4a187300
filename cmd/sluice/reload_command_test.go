package main

import (
	"strings"
	"testing"

	"sluice/router"
	"sluice/router/control/config"
)

func TestReloadCommand_EmbeddedRouter(t *testing.T) {
	r := serveRouter(t, yamlConfig(t, "listener: {"+loopback+"}"))
	if out, _, status := typed("reload", "-u", r.URL()); status != exitFailed || !strings.Contains(out, "no configuration files to reload") {
		t.Errorf("status %d: %s", status, out)
	}
}

// The reply withholds texts even if the program that serves the reload does not.
func TestReloadCommand_WithoutFileAccess(t *testing.T) {
	r := serveRouter(t, yamlConfig(t, "router: {managementFileAccess: none}\nlistener: {"+loopback+"}"))
	r.OnReloadRequest(func(bool) (router.Reloaded, config.Problems, error) {
		return router.Reloaded{}, nil, config.Problems{{Pos: config.Position{File: "x.conf", Line: 7}, Text: "hunter2"}}
	})
	if out, _, status := typed("reload", "-u", r.URL()); status != exitFailed || !strings.Contains(out, "x.conf:7") || strings.Contains(out, "hunter2") {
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
	if out, errs, status := typed("reload", "-u", r.URL()); status != exitFailed || !strings.Contains(out, "403") {
		t.Errorf("status %d: %s%s", status, out, errs)
	}
}
