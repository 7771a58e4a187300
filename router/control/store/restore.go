package store

import (
	"cmp"
	"encoding/hex"
	"slices"
	"strings"

	"sluice/router/control/config"
)

func (d digest) String() string { return hex.EncodeToString(d.hash[:]) }

// Digests returns the hashes of the file's sections with the given keys, separated by spaces.
func (s *Store) Digests(file *config.Config, keys map[Ref]bool) map[string]string {
	all := map[string]string{}
	for _, t := range s.all {
		t.untyped().eachSection(file, func(r Ref, section any) {
			if keys[r] {
				all[r.String()] = strings.TrimSpace(all[r.String()] + " " + digestOf(section).String())
			}
		})
	}
	return all
}

func (t *table) eachSection(c *config.Config, f func(Ref, any)) {
	for _, v := range t.kind.values(c) {
		f(Ref{t.section, t.kind.key(v)}, v)
	}
}

// Restore fills an empty store with the state of a router in another process, so that a Load of next plans the same steps as
// that router would. The map differs has the keys for which next differs from running. The function overridden reports
// whether management has changed the entities with a key, and returns that router's Digests for the key.
func (s *Store) Restore(running, next *config.Config, differs map[Ref]bool, overridden func(Ref) (string, bool)) {
	s.file = running
	for _, t := range s.all {
		t.untyped().restore(running, next, differs, overridden)
	}
}

func (t *table) restore(running, next *config.Config, differs map[Ref]bool, overridden func(Ref) (string, bool)) {
	groups := map[Ref][]*entity{}
	known := map[string]digest{}
	p := &plan{deleted: t.deleted}
	for _, c := range []*config.Config{running, next} {
		t.eachSection(c, func(r Ref, v any) {
			d := digestOf(v)
			group := groups[r]
			if differs[r] == (c == running) { // equal attributes may be spelled differently, so prefer the file's
				e := t.kind.newEntity(r.Key, v, d)
				e.origin = d
				group = append(group, e)
				p.steps = append(p.steps, step{New: e})
			}
			groups[r], known[d.String()] = group, d
		})
	}
	t.publish(p)
	for r, group := range groups {
		hashes, is := overridden(r)
		if !is {
			continue
		}
		var replaced []digest
		for _, h := range strings.Fields(hashes) {
			if i := slices.IndexFunc(group, func(e *entity) bool { return e.sum == known[h] }); i >= 0 {
				group = slices.Delete(group, i, i+1)
			} else {
				replaced = append(replaced, cmp.Or(known[h], digest{secret: h}))
			}
		}
		for _, e := range group {
			e.origin = (digest{})
			if len(replaced) > 0 {
				e.origin = replaced[0]
				replaced = replaced[1:]
			}
		}
		t.deleted[r.Key] = replaced
	}
}
