package main

import (
	"context"
	"os"
	"strings"

	"github.com/urfave/cli/v2"
)

// repeatedFlag is an option that may be given several times. Each value arrives as it was typed, because
// the application has DisableSliceFlagSeparator.
func repeatedFlag(name, usage string, aliases ...string) cli.Flag {
	return &cli.StringSliceFlag{Name: name, Aliases: aliases, Usage: usage, KeepSpace: true}
}

// splitLists replaces each value with its comma-separated items, unless it names something as it stands.
func splitLists(values []string, exists func(string) bool) (items []string) {
	for _, value := range values {
		if plain := !strings.Contains(value, ",") && value == strings.TrimSpace(value); plain || exists(value) {
			items = append(items, value)
			continue
		}
		for item := range strings.SplitSeq(value, ",") {
			items = append(items, strings.TrimSpace(item))
		}
	}
	return items
}

// splitIDs is splitLists for routers. It tries a list first, since the router logs each failed lookup.
func splitIDs(ctx context.Context, values []string, find func(context.Context, string) error) []string {
	return splitLists(values, func(id string) bool {
		first, _, _ := strings.Cut(id, ",")
		return find(ctx, strings.TrimSpace(first)) != nil && find(ctx, id) == nil
	})
}

func fileExists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
