package server

import (
	"fmt"
	"strings"
	"testing"

	"sluice/amqp/frames"
	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/router/control/login"
)

func meshUsers(t *testing.T, verifiers string) *login.MeshUsers {
	t.Helper()
	users, err := login.NewMeshUsers("paris", []string{"ada", "bob"}, []byte(verifiers))
	if err != nil {
		t.Fatal(err)
	}
	return users
}

// logIn tries a password with PLAIN.
func logIn(t *testing.T, file *auth.Users, mesh *login.MeshUsers, user, password string) *login.Login {
	l := &login.Login{
		Listener: &config.Listener{SASLMechanisms: []string{"PLAIN"}},
		Methods:  []login.Method{login.Passwords{Users: file, Mesh: func() *login.MeshUsers { return mesh }, Queue: auth.NewQueue(), CatchingUp: func() bool { return false }}},
	}
	s := l.SASL()
	s.Begin()
	if reply := s.HandleInit(&frames.SASLInit{Mechanism: "PLAIN", InitialResponse: []byte("\x00" + user + "\x00" + password)}); reply.Pending != nil {
		s.Resume(reply.Pending(t.Context()))
	}
	return l
}

func TestUsersFileTakesPrecedenceOverTheMesh(t *testing.T) {
	file, err := auth.ParseUsers([]byte("bob:{plain}file\ncyd:{plain}file\n"))
	if err != nil {
		t.Fatal(err)
	}
	mesh := meshUsers(t, "ada:{plain}mesh\nbob:{plain}mesh\n")
	for _, c := range []struct {
		file                 *auth.Users
		user, password, want string
	}{
		{file, "ada", "mesh", "file= mesh=ada failed="},
		{file, "ada", "file", "file= mesh= failed=ada"},
		{file, "bob", "file", "file=bob mesh= failed="},
		{file, "bob", "mesh", "file= mesh= failed=bob"},
		{file, "cyd", "file", "file=cyd mesh= failed="},
		{nil, "bob", "mesh", "file= mesh=bob failed="},
		{nil, "cyd", "file", "file= mesh= failed=cyd"},
	} {
		l := logIn(t, c.file, mesh, c.user, c.password)
		inFile, isInFile := l.PasswordUser()
		inMesh, isInMesh := l.MeshUser()
		equal(t, c.user+":"+c.password, fmt.Sprintf("file=%s mesh=%s failed=%s%s", inFile, inMesh, l.Tried(), l.Reason), c.want)
		equal(t, "found", []bool{isInFile, isInMesh}, []bool{inFile != "", inMesh != ""})
	}
}

func TestWithheldPasswordsAreExplained(t *testing.T) {
	mesh, err := login.NewMeshUsers("shop", []string{"ada"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	equal(t, "a user of the mesh", strings.Contains(logIn(t, nil, mesh, "ada", "a").Reason, `run "sluice mesh update shop --users=yes"`), true)
	equal(t, "another name", logIn(t, nil, mesh, "eve", "e").Reason, "")
}

func TestMeshUsersAfterAChange(t *testing.T) {
	l := logIn(t, nil, meshUsers(t, "ada:{plain}a\n"), "ada", "a")
	equal(t, "another user is added", l.CheckMeshUser(meshUsers(t, "ada:{plain}a\nbob:{plain}b\n")), nil)
	equal(t, "a new password", l.CheckMeshUser(meshUsers(t, "ada:{plain}new\n")), login.ErrMeshPassword)
	equal(t, "the user is removed", l.CheckMeshUser(meshUsers(t, "bob:{plain}b\n")), login.ErrMeshUserRemoved)
	equal(t, "a client that is no user of the mesh", new(login.Login).CheckMeshUser(meshUsers(t, "bob:{plain}b\n")), nil)
}
