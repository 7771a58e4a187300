package auth

import "context"

// Verify checks a user's password.
//
// Deprecated: Use [Queue.Verify], which limits the CPU time spent on logins.
func (u *Users) Verify(name, password string) (identity string, ok bool) {
	identity, ok, err := NewQueue().Verify(context.Background(), u, Login{User: name, Password: password})
	return identity, ok && err == nil
}
