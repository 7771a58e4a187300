package server

import (
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"sluice/router/control/config"
	"sluice/router/peer/admission"
)

func TestEndOfARefusedConnectionNamesAKnownUser(t *testing.T) {
	for user, want := range map[string]bool{"ann": true, "": false} {
		var line strings.Builder
		log, c := zerolog.New(&line), new(connection)
		c.Handler = &admission.Connection{User: user}
		c.account(log.Info()).Send()
		equal(t, "the user in "+line.String(), strings.Contains(line.String(), `"user":"`+user+`"`), want)
	}
}

func TestOnlyClientsLearnTheirManagementScope(t *testing.T) {
	for name, c := range map[string]struct {
		in   bool
		role config.Role
	}{"connector": {false, config.RoleNormal}, "router": {true, config.RoleInterRouter}, "broker": {true, config.RoleRouteContainer}} {
		conn := new(connection)
		conn.In, conn.Role = c.in, c.role
		equal(t, name, new(Server).managementScope(conn), "")
	}
}
