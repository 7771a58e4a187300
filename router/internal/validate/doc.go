// Package validate refuses a configuration that would crash the router, carry no message, or disable a guard that it names.
//
// A Go program can fill in the structs of package config itself, so the router cannot rely on the checks of the loader.
// These checks are deliberately fewer than the loader's, because programs depend on configurations that a file could not
// express. They also fill in no defaults, because a zero field can be a choice: the default of
// Connector.VerifyHostname, for example, is true.
package validate
