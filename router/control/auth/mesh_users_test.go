package auth

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestBuildUsers(t *testing.T) {
	build := func(previous []byte, users ...NewUser) []byte {
		t.Helper()
		part, err := BuildUsers(previous, users, func(name string) (string, error) { return "typed-" + name, nil })
		if err != nil {
			t.Fatal(err)
		}
		return part
	}
	first := build(nil, NewUser{"ann", "secret-a"}, NewUser{"bob", ""})
	if bytes.Contains(first, []byte("secret-a")) {
		t.Error("a password is stored")
	}
	if again := build(first, NewUser{"bob", "typed-bob"}, NewUser{"ann", ""}); !bytes.Equal(again, first) {
		t.Errorf("the same users give\n%s\nafter\n%s", again, first)
	}
	next := build(first, NewUser{"ann", "other"}, NewUser{"eve", "e"})
	if got := fmt.Sprint(ChangedUsers(first, next)); got != "[eve] [ann] [bob]" {
		t.Errorf("added, changed, removed: %s", got)
	}
	users, err := ParseUsers(next)
	if err != nil || !users.users["ann"].check("other") || users.users["ann"].check("secret-a") {
		t.Errorf("the new password is not in force: %v", err)
	}
	if none := build(next); none != nil {
		t.Errorf("no users give %q", none)
	}
}

func TestBuildUsersRefuses(t *testing.T) {
	for name, want := range map[string]string{
		"ann": "twice", "bob": "has no password", "anonymous": "meaning", "*": "meaning", "a:b": "colons", "a\nb": "control", "": "empty",
	} {
		_, err := BuildUsers(nil, []NewUser{{"ann", "a"}, {Name: name}}, nil)
		if e, ok := errors.AsType[*UserError](err); !ok || e.Index != 1 || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v; want %q", name, err, want)
		}
	}
}
