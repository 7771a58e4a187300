package config

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// What people write who come from other programs, other releases and other
// syntaxes is told so, with what is right, all of it in one run.
func TestKindsOfMistakes(t *testing.T) {
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		name, file, text string
		want             []string // without file and severity
	}{
		{"YAML in a .conf", "x.conf", "# a router\nrouter:\n  mode: interor\n  id: A\nlistener:\n  - host: ::1\n    port: x y\n", []string{
			`2:1: the file is written in YAML; use a file name that ends in .yaml`,
			`3:9: mode must be standalone, interior or edge, but is "interor"; did you mean interior?`,
			`7:11: port must be a number from 0 to 65535 or a name such as amqp, but is "x y"`,
		}},
		{"flow YAML in a .conf", "x.conf", "router: {id: A}\n", []string{`1:1: the file is written in YAML; use a file name that ends in .yaml`}},
		{"JSON in a .conf", "x.conf", "{\"router\": {\"mode\": \"egde\"}}\n", []string{
			`1:1: the file is written in JSON; use a file name that ends in .json`,
			`1:21: mode must be standalone, interior or edge, but is "egde"; did you mean edge?`,
		}},
		{"a list of entities in a .conf", "x.conf", "[\n[\"router\", {\"id\": \"A\"}]]\n", []string{`1:1: the file is written in JSON; use a file name that ends in .json`}},
		{"conf in a .yaml", "x.yaml", "router {\n  mod: interior\n}\n", []string{
			`1:1: the file is written in the syntax of qdrouterd.conf; use a file name that ends in .conf`,
			`2:3: router has no attribute "mod"; did you mean mode?`,
		}},
		{"conf in a .json", "x.json", "router {\n  id: A\n}\n", []string{`1:1: the file is written in the syntax of qdrouterd.conf; use a file name that ends in .conf`}},
		{"sections of an INI file", "x.conf", "[router]\nid=A\n", []string{
			`1:1: syntax error: "[router]"; use router { before the attributes, and } after them`,
			`2:1: there is no colon after "id"; use id: A`,
		}},
		{"comments of other languages", "x.conf", "// a\nrouter {\n; b\n-- c\n/* d */\nid: A\n}\n", []string{
			`1:1: syntax error: "// a"; use # for comments`,
			`3:1: syntax error: "; b"; use # for comments`,
			`4:1: syntax error: "-- c"; use # for comments`,
			`5:1: syntax error: "/* d */"; use # for comments`,
		}},
		{"a comment in JSON", "x.json", "{\n// a\n}\n", []string{`2:1: there must be a name in double quotes here, not a slash; use # for comments`}},
		{"single quotes in JSON", "x.json", "{'router': {}}", []string{`1:2: there must be a name in double quotes here, not a single quote`}},
		{"an include", "x.conf", "include /etc/a.conf\nrouter {\nid: A\n}\n", []string{`1:1: files cannot include others; give sluice all of them, as in: sluice run -c A.conf -c B.conf`}},
		{"a brace too many", "x.conf", "router {\nid: A\n}\n}\n", []string{`4:1: } has no matching {`}},
		{"a file put behind another that does not end with a line", "x.conf", "router {\nid: A\n}listener {\nhost: ::1\nprot: 1\n} }\n", []string{
			`3:1: } must be on a line of its own`,
			`5:1: listener has no attribute "prot"; did you mean port?`,
			`6:1: } must be on a line of its own`,
			`6:3: } has no matching {`,
		}},
		{"a brace too few", "x.conf", "router {\nid: A\nlistener {\nhost: ::1\n}\n", []string{`3:1: router on line 1 needs a closing } before this line`}},
		{"sections in capitals", "x.conf", "Router {\nmode: interor\n}\n", []string{
			`1:1: there is no section "Router"; did you mean router?`,
			`2:7: mode must be standalone, interior or edge, but is "interor"; did you mean interior?`,
		}},
		{"sections in the plural", "x.yaml", "listeners:\n- host: ::1\n  prot: 5672\n", []string{
			`2:3: there is no section "listeners"; did you mean listener?`,
			`3:3: listener has no attribute "prot"; did you mean port?`,
		}},
		{"sections of older releases", "x.conf", "container {\ncontainerName: A\n}\nfixedAddress {\nprefix: a\nfanout: multiple\n}\n", []string{
			`1:1: there is no section "container"; did you mean router?`,
			`4:1: there is no section "fixedAddress"; did you mean address?`,
		}},
		{"attributes of older releases", "x.conf", "router {\nrouterId: A\n}\nlistener {\naddr: ::1\ncert-db: x\n}\naddress {\nprefix: a\nfanout: multiple\n}\n", []string{
			`2:1: router has no attribute "routerId"; did you mean id?`,
			`5:1: listener has no attribute "addr"; did you mean host?`,
			`6:1: listener has no attribute "cert-db"; did you mean sslProfile?`,
			`10:1: address has no attribute "fanout"; did you mean distribution: multicast?`,
		}},
		{"the address of a connector", "x.conf", "connector {\naddress: h.example\n}\n", []string{
			`2:1: connector has no attribute "address"; did you mean host?`,
		}},
		{"auto-links", "x.conf", "autoLink {\naddress: q\ndirection: up\ncontainerId: b\nconnection: c\n}\nautoLink {\naddress: _local/q\ndirection: in\nphase: 10\n}\n", []string{
			`3:12: direction must be in or out, but is "up"`,
			`5:13: both containerId and connection are given; use one of them`,
			`8:10: address must be a name that does not begin with _local/, _topo/, _edge/ or $, but is "_local/q"`,
			`10:8: phase must be an integer from 0 to 9, but is "10"`,
		}},
		{"exchanges and bindings", "x.conf", "binding {\nexchangeName: x\nbindingKey: a/#/b\nnextHopAddress: q\n}\nexchange {\naddress: t\nname: x\nmatchMethod: mqtt\n}\n" +
			"binding {\nexchangeName: y\nnextHopAddress: q\n}\nbinding {\nexchangeName: x\nbindingKey: a\nnextHopAddress: q\n}\nbinding {\nexchangeName: x\nbindingKey: a\nnextHopAddress: q\n}\nexchange {\naddress: t\nname: z\n}\n", []string{
			`3:13: bindingKey "a/#/b": # must be the last word, because the exchange has matchMethod: mqtt`,
			`12:15: there is no exchange "y"; did you mean x?`,
			`20:1: this binding is already defined on line 15; remove one of them`,
			`26:10: the exchange on line 6 already has the address "t"; use another address`,
		}},
		{"attributes of other sections", "x.conf", "listener {\nhost: ::1\nverifyHostname: no\nhelloMaxAgeSeconds: 3\n}\naddress {\nprefix: a\nport: 1\n}\n", []string{
			`3:1: verifyHostname is an attribute of authServicePlugin or connector, not of listener`,
			`4:1: helloMaxAgeSeconds is an attribute of router, not of listener`,
			`8:1: port is an attribute of authServicePlugin, listener, connector or proxyProfile, not of address`,
		}},
		{"a host with its port", "x.conf", "listener {\nhost: 127.0.0.1:5672\n}\nconnector {\nhost: amqps://h.example:5671/x\nport: 5671\n}\nconnector {\nhost: amqp://h.example\nport: 1\n}\n", []string{
			`2:7: host must be a host name or IP address, but is "127.0.0.1:5672"; use host: 127.0.0.1 and port: 5672`,
			`5:7: host must be a host name or IP address, but is "amqps://h.example:5671/x"; use host: h.example and port: 5671`,
			`9:7: host must be a host name or IP address, but is "amqp://h.example"; use host: h.example`,
		}},
		{"variables", "x.conf", "router {\nhelloIntervalSeconds: ${HELLO}\n}\nlistener {\nhost: ::1\nport: %PORT%\nauthenticatePeer: {{ auth }}\n}\n", []string{
			`2:23: helloIntervalSeconds must be an integer from 1 to 86400, but is "${HELLO}"; the router does not replace ${HELLO} with a value`,
			`6:7: port must be a number from 0 to 65535 or a name such as amqp, but is "%PORT%"; the router does not replace %PORT% with a value`,
			`7:19: an attribute must not be on the same line as { or }; the router does not replace {{ auth }} with a value`,
		}},
		{"sections that begin on the line of their {", "x.conf", "router { mode: interior\n id: A }\nlistener { host: ::1\n port: maybe }\n", []string{
			`1:1: an attribute must not be on the same line as { or }`,
			`3:1: an attribute must not be on the same line as { or }`,
		}},
		{"a boolean that is misspelled", "x.conf", "listener {\nhost: ::1\nauthenticatePeer: ture\nhttp: enabled\n}\n", []string{
			`3:19: authenticatePeer must be yes or no, but is "ture"; did you mean yes?`,
			`4:7: http must be yes or no, but is "enabled"`,
		}},
		{"numbers with units", "x.conf", "router {\nhelloMaxAgeSeconds: 3s\n}\nlistener {\nhost: ::1\nsessionBytes: 1 MB\n}\n", []string{
			`2:21: helloMaxAgeSeconds must be an integer from 1 to 86400, but is "3s"`,
		}},
		{"numbers out of range", "x.conf", "listener {\nhost: ::1\nlinkCapacity: 99999999999\nidleTimeoutSeconds: -1\n}\n", []string{
			`3:15: linkCapacity must be an integer from 0 to 1000000, but is "99999999999"`,
			`4:21: idleTimeoutSeconds must be an integer from 0 to 4294967, but is "-1"`,
		}},
		{"low marks above the high ones", "x.conf", "listener {\nhost: ::1\noutgoingLowBytes: 2M\noutgoingHighBytes: 1M\n}\n" +
			"address {\npattern: a\nwaitingLowBytes: 2M\nwaitingHighBytes: 1M\n}\naddress {\npattern: b\nwaitingLowCount: 7\nwaitingHighCount: 6\n}\n", []string{
			`3:19: outgoingLowBytes (2000000) must be less than outgoingHighBytes (1000000)`,
			`8:18: waitingLowBytes (2000000) must be less than waitingHighBytes (1000000)`,
			`13:18: waitingLowCount (7) must be less than waitingHighCount (6)`,
		}},
		{"punctuation", "x.conf", "router {\nid: 'A'\nmetadata: x;\n}\nlistener {\nhost: '::1'\n}\n", []string{
			`2:5: warning: the value of id includes the single quotes; use double quotes or none`,
			`3:11: warning: the value of metadata includes the semicolon at its end; remove it`,
			`6:7: host must be a host name or IP address, but is "'::1'"`,
			`6:7: warning: the value of host includes the single quotes; use double quotes or none`,
		}},
		{"files that are not there", "x.conf", "sslProfile {\nname: s\ncaCertFile: no-such/ca.pem\n}\nlistener {\nhost: ::1\nsaslUsersFile: /no/such\n}\n", []string{
			`3:13: caCertFile: ` + dir + `/no-such/ca.pem does not exist`,
			`7:16: saslUsersFile: /no/such does not exist`,
		}},
		{"profiles that are not there", "x.conf", "sslProfile {\nname: server-tls\n}\nconnector {\nhost: h\nport: 1\nsslProfile: server_tls\n}\n", []string{
			`7:13: there is no sslProfile "server_tls"; did you mean server-tls?`,
		}},
		{"files that have no end", "x.conf", "sslProfile {\nname: s\ncaCertFile: /dev/zero\ncertFile: /dev/null\nprivateKeyFile: /dev/zero\npasswordFile: /dev/zero\n}\n" +
			"listener {\nhost: ::1\nsaslUsersFile: /dev/zero\n}\nconnector {\nhost: ::1\nport: 1\nsaslUsername: u\nsaslPassword: file:/dev/zero\n}\n", []string{
			`1:1: password: /dev/zero is a device, not a regular file`,
			`3:13: caCertFile: /dev/zero is a device, not a regular file`,
			`4:11: certFile: /dev/null is a device, not a regular file`,
			`5:17: privateKeyFile: /dev/zero is a device, not a regular file`,
			`10:16: saslUsersFile: /dev/zero is a device, not a regular file`,
			`16:15: saslPassword: /dev/zero is a device, not a regular file`,
		}},
		{"connectors that cannot log in", "x.conf", "connector {\nhost: ::1\nport: 0\nsaslMechanisms: PLAIN\n}\nconnector {\nhost: ::1\nport: 1\nsaslMechanisms: EXTERNAL\n}\n" +
			"connector {\nhost: ::1\nport: 2\nsaslPassword: pass:x\nsaslMechanisms: EXTERNAL FOO BAR PLAIN\n}\nconnector {\nhost: ::1\nport: 3\nsaslUsername: u\n}\n", []string{
			`3:7: port must be a number from 1 to 65535 or a name such as amqp, but is "0"`,
			`4:17: PLAIN needs a user name; set saslUsername and saslPassword in the connector, or use another mechanism`,
			`9:17: EXTERNAL needs an sslProfile; set sslProfile in the connector, or use another mechanism`,
			`15:17: there is no SASL mechanism "FOO"; use some of ANONYMOUS, PLAIN, EXTERNAL, SCRAM-SHA-512, SCRAM-SHA-256, SCRAM-SHA-1, OAUTHBEARER, XOAUTH2`,
			`15:17: there is no SASL mechanism "BAR"; use some of ANONYMOUS, PLAIN, EXTERNAL, SCRAM-SHA-512, SCRAM-SHA-256, SCRAM-SHA-1, OAUTHBEARER, XOAUTH2`,
		}},
		{"all that is wrong with a log", "x.conf", "log {\nmodule: SERVR\nenable: inof+\noutputFile: /no/such/dir/x\n}\nlog {\nenable: debgu\n}\n", []string{
			`2:9: there is no module "SERVR"; did you mean SERVER?`,
			`3:9: "inof+" is not a log level; did you mean info?`,
			`4:13: outputFile: the directory /no/such/dir does not exist; create it, or use a file in another directory, stderr or stdout`,
			`6:1: log needs the attribute module; "sluice explain log.module" lists its values`,
			`7:9: "debgu" is not a log level; did you mean debug?`,
		}},
		{"several words of a list", "x.conf", "sslProfile {\nname: s\nprotocols: TLSv8 TLSv9\nciphers: NOSUCH1:NOSUCH2\n}\n", []string{
			`3:12: protocols: the router does not support "TLSv8", "TLSv9"; use TLSv1.2, TLSv1.3 or both`,
			`4:10: ciphers: there is no cipher suite or group "NOSUCH1", "NOSUCH2"; use names of OpenSSL such as ECDHE-RSA-AES256-GCM-SHA384`,
		}},
		{"tabs in YAML", "x.yaml", "router:\n\tid: A\n", []string{`2:1: a line must begin with spaces, not with a tab`}},
		{"a colon in a value of YAML", "x.yaml", "router:\n  id: A\n  metadata: a: b\n", []string{`3:13: a second ":" follows this value. If it belongs to the value, put quotes around the value. If it is on the next line, correct the indentation there`}},
		{"uneven lines of YAML", "x.yaml", "router:\n  id: A\n mode: interior\n", []string{`3:2: a value is not allowed here; check the indentation and the quotes`}},
		// What is no mistake: byte order marks, tabs, carriage returns, commas at the
		// end of lists, comments in JSON, names in kebab-case.
		{"an editor's habits", "x.conf", "\ufeffrouter\t{\r\n\tid:\tA\r\n\thello-interval-seconds: 2\r\n}\r\n", nil},
		{"commas and comments in JSON", "x.json", "# c\n{\"router\": {\"id\": \"A\",}, \"listener\": [{\"host\": \"::1\",},],}\n", nil},
	} {
		_, problems := LoadText(test.file, test.text, Options{})
		var got []string
		for _, p := range problems {
			line := strings.Replace(strings.TrimPrefix(p.String(), test.file+":"), ": error: ", ": ", 1)
			if test.name != "punctuation" && p.Warning {
				continue
			}
			got = append(got, line)
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s:\ngot\n\t%s\nwant\n\t%s", test.name, strings.Join(got, "\n\t"), strings.Join(test.want, "\n\t"))
		}
	}
}
