package config

import (
	"strings"
	"testing"
)

func TestDialMistakes(t *testing.T) {
	for text, want := range map[string]string{
		`proxyProfile: {name: p, host: h}`:                                    "port",
		`proxyProfile: {name: p, host: "", port: 1}`:                          "host",
		`proxyProfile: {name: p, host: "http://u:hunter2@h", port: 1}`:        "host must be",
		`proxyProfile: {name: p, host: h, port: 1, username: "u:hunter2"}`:    "colon",
		`proxyProfile: {name: p, host: h, port: 1, password: "pass:hunter2"}`: "set username",
		`connector: {proxyProfile: p}`:                                        `no proxyProfile "p"`,
		`connector: {proxyProfile: ""}`:                                       "proxyProfile",
		`connector: {websocketPath: /a}`:                                      "set websocket: yes",
		`connector: {websocket: yes, websocketPath: "ws://h/a"}`:              "URL path",
		`connector: {websocket: yes, websocketPath: "/a\r\nX:y"}`:             "websocketPath",
		`connector: {websocket: yes, tunnelSslProfile: p}`:                    `no sslProfile "p"`,
		`connector: {websocket: yes, tunnelHostname: h}`:                      "set tunnelSslProfile",
		`listener: {websocketTunnel: yes}`:                                    "needs an sslProfile",
		`listener: {websocketTunnel: yes, http: yes}`:                         "separate listener",
	} {
		c, problems := LoadText("x.yaml", text, Options{ID: "R"})
		if c != nil || !strings.Contains(problems.Error(), want) || strings.Contains(problems.Error(), "hunter2") {
			t.Errorf("%s: got %v, want %q", text, problems, want)
		}
	}
}
