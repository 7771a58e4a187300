package main

import (
	"slices"
	"strings"
	"testing"
)

// Each name of a chapter that a release accepted, whole or as a unique prefix, still leads to that chapter.
func TestGuideAcceptsReleasedNames(t *testing.T) {
	const first = "access amqp brokers clients command-reference commands concepts configuration-reference configuration delivery " +
		"flow-control kubernetes logs management-reference management meshes metrics monitoring operating qpid-dispatch speed " +
		"stat troubleshooting"
	const second = first + " architecture certificates choosing contributing known-faults proxies security sites subscriptions upgrades"
	for _, release := range []string{first, second} {
		names := strings.Fields(release)
		for _, name := range names {
			for n := len(name); n > 0; n-- {
				prefix := name[:n]
				shared := func(other string) bool { return other != name && strings.HasPrefix(other, prefix) }
				if prefix != name && slices.ContainsFunc(names, shared) {
					break
				}
				if got := chapterNames(chaptersNamed(prefix)); !slices.Equal(got, []string{name}) {
					t.Errorf("%q does not lead to the chapter %s: %v", prefix, name, got)
				}
			}
		}
	}
}
