// Package spelling translates addresses as other products write them into the spelling of sluice. It is pure.
//
// The result is only ever advice. Each of those texts is also an ordinary address, and keeps that meaning.
package spelling
