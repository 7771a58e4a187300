// Package spelling translates addresses as other products write them into the spelling of sluice. Its functions have no
// side effects.
//
// The result is only ever advice. Each foreign spelling is also an ordinary address, and keeps that meaning.
package spelling
