package drift

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// The kinds of sections that are compared.
const (
	Address   = "address"
	LinkRoute = "linkRoute" // its Part is the direction
	Policy    = "policy"
	Vhost     = "vhost" // its Part, if any, is a group
)

const maxAttributesBytes = 4 << 10 // of one section

// A Key identifies a section at all routers.
type Key struct {
	Kind string `json:"k"`
	Name string `json:"n,omitempty"`
	Part string `json:"p,omitempty"`
}

// A Section is a part of the configuration, other than an address, that routers should agree on.
type Section struct {
	Key
	// Local says that the section serves this router's own listeners or connectors, so that others need not have it.
	Local bool `json:"l,omitempty"`
	// Attributes have no default: an attribute that either router does not send is not compared. A list is sent as its
	// Digest.
	Attributes map[string]string `json:"a,omitempty"`
}

const digestPrefix = "#"

// Digest returns the value of an attribute whose content is not sent. The order of the words does not count.
func Digest(words ...string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", slices.Compact(slices.Sorted(slices.Values(words)))))
	return fmt.Sprintf("%s%x", digestPrefix, sum[:8])
}

// IsDigest reports whether a value is from Digest.
func IsDigest(value string) bool { return strings.HasPrefix(value, digestPrefix) }

func compareKeys(a, b Key) int {
	return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Part, b.Part))
}

type sectionSet map[Key]Section

// within returns the sections that apply in a tenant, under the names that the tenant's edge router has for them.
func (set sectionSet) within(tenant string) sectionSet {
	if tenant == "" || set == nil {
		return set
	}
	inside := sectionSet{}
	for _, s := range set {
		if name, ok := cutTenant(tenant, s.Name); ok {
			s.Name = name
			inside[s.Key] = s
		}
	}
	return inside
}

// decodeSections returns nil if there are no usable sections. For a neighbour's text, local is this router's sections. Of
// the sections that this router lacks, it then keeps at most maxExtraSections, without attributes.
func decodeSections(text string, local sectionSet) sectionSet {
	d := json.NewDecoder(strings.NewReader(text))
	if open, _ := d.Token(); open != json.Delim('[') {
		return nil
	}
	set := sectionSet{}
	extra := 0
	for d.More() {
		var s struct {
			Section
			Raw json.RawMessage `json:"a"`
		}
		if d.Decode(&s) != nil || len(s.Raw) > maxAttributesBytes {
			return nil
		}
		switch _, shared := local[s.Key]; {
		case !slices.Contains([]string{LinkRoute, Policy, Vhost}, s.Kind), len(s.Name) > maxPattern, len(s.Part) > maxPattern:
		case shared || local == nil:
			if s.Raw != nil && json.Unmarshal(s.Raw, &s.Attributes) != nil {
				return nil
			}
			set[s.Key] = s.Section
		case !s.Local && extra < maxExtraSections:
			set[s.Key], extra = s.Section, extra+1
		}
	}
	if _, err := d.Token(); err != nil {
		return nil
	}
	return set
}

// Present is the value in a Difference of the router that has a section which the other lacks.
const Present = "present"

func compareSections(local sectionSet, neighbour string, r relation) (list []Difference) {
	if local == nil {
		return nil
	}
	remote := decodeSections(neighbour, local)
	if remote == nil {
		return nil
	}
	keys := slices.AppendSeq(slices.Collect(maps.Keys(local)), maps.Keys(remote))
	slices.SortFunc(keys, compareKeys)
	for _, key := range slices.Compact(keys) {
		here, isHere := local[key]
		there, isThere := remote[key]
		switch {
		case !standsAlone(key, local, remote):
		case isHere && isThere:
			list = append(list, compareAttributes(key, here.Attributes, there.Attributes)...)
		case isHere && !here.Local && r != toInterior:
			list = append(list, Difference{Key: key, Local: Present})
		case isThere && !there.Local && r != toEdge:
			list = append(list, Difference{Key: key, Remote: Present})
		}
		if len(list) >= maxDifferences {
			break
		}
	}
	return list
}

// PolicyEnabled is the attribute of Policy without which the vhosts have no effect.
const PolicyEnabled = "enableVhostPolicy"

// standsAlone reports whether a section is worth comparing. It is not if its difference would only follow from another
// difference.
func standsAlone(key Key, local, remote sectionSet) bool {
	policy := Key{Kind: Policy}
	vhost := Key{Kind: Vhost, Name: key.Name}
	switch {
	case key.Kind == LinkRoute:
		return true
	case local[policy].Kind == "" || remote[policy].Kind == "": // edge routers have their own
		return false
	case key.Kind == Policy:
		return true
	case local[policy].Attributes[PolicyEnabled] != remote[policy].Attributes[PolicyEnabled]:
		return false
	}
	return key == vhost || (local[vhost].Kind != "" && remote[vhost].Kind != "")
}

// compareAttributes returns at most one difference. It has values only if it is about one attribute.
func compareAttributes(key Key, local, remote map[string]string) []Difference {
	var names []string
	for _, name := range slices.Sorted(maps.Keys(local)) {
		if value, sent := remote[name]; sent && value != local[name] {
			names = append(names, name)
		}
	}
	switch len(names) {
	case 0:
		return nil
	case 1:
		value := remote[names[0]]
		return []Difference{{Key: key, Attribute: names[0], Local: local[names[0]], Remote: value[:min(len(value), maxName)]}}
	}
	return []Difference{{Key: key, Attribute: strings.Join(names, ", "), Local: digestPrefix, Remote: digestPrefix}}
}
