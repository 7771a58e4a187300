package config

import (
	"crypto/rand"
	"slices"
	"strings"

	"sluice/router/control/schema"
)

// builder turns checked entities into a Config.
type builder struct {
	*reporter
	config *Config
	files  []string            // in the order of the command line
	names  map[string]Position // see claim
	router *entity             // the router entity, once seen
	policy *entity             // likewise

	defaultID string // see Options.ID
	elsewhere bool   // see Options.Elsewhere
	running   bool   // see Options.Running
	part      bool   // see Options.Part
	probe     bool   // see Options.Probe
	overrides Overrides

	migrating Predecessor // see Options.Migrating

	scope     scope
	mesh      *Mesh    // the mesh configuration among the sections, or nil
	tolerated Problems // see refuseUnsafe

	next Position // where the section ends that is being added; zero if with the file

	referrers []*given    // attributes that name other entities
	servers   []tlsServer // listeners with an sslProfile
	joins     []join      // roles that join routers
	boundAt   []*entity   // of config.Bindings
	unphased  []int       // autoLinks whose phase is the default
	addresses []*entity   // of config.Addresses
	vhosts    []*entity   // of config.Vhosts
	groupsOf  []*entity   // groups of vhosts
	proxies   []*entity   // of config.ProxyProfiles

	fromPolicyDir []section

	addressAt map[string]int // index in config.Addresses, by Address.Key
	vhostAt   map[string]int // index in config.Vhosts, by hostname and alias

	noNames bool // names of hosts cannot be looked up, which has been reported
}

// A scope says which part of a router's sections a builder has.
type scope int

const (
	ownFiles     scope = iota // the router's files; at a site, the mesh configuration adds more
	partial                   // a mesh configuration without a site's files, or the reverse
	filesAndMesh              // all sections of a site
)

// complete reports whether the builder has all sections that the router will run with.
func (b *builder) complete() bool {
	return b.scope == filesAndMesh || b.scope == ownFiles && b.config.MeshDir() == ""
}

// add adds an entity to the Config.
func (b *builder) add(e *entity) {
	if b.addressAt == nil {
		b.addressAt, b.vhostAt = map[string]int{}, map[string]int{}
	}
	section := e.schema.FileName()
	if e.schema.Singleton {
		if first, twice := b.claim("section", section, e.pos); twice {
			b.mistake(e.pos, "there is already a section %s %s; use only one", section, refer(e.pos, first))
			return
		}
	}
	if name, pos := e.text("name"), e.posOf("name"); name != "" {
		if first, twice := b.claim(section, name, pos); twice {
			b.mistake(pos, "%s %s is already defined %s; use another name", section, quoted(name), refer(pos, first))
		}
	} else if e.schema.Referential && e.given["name"] == nil && !e.attr("name").Required {
		b.missing(e.pos, section, "name", e.empty)
	}
	for attribute := range references {
		if g := e.given[attribute]; g != nil && !g.bad {
			b.referrers = append(b.referrers, g)
		}
	}
	for _, t := range entityTypes {
		if t.section == section {
			t.add(b, e)
		}
	}
}

// claim records where a name that must be unique in its scope is first used. The scope of entity
// names is their section.
func (b *builder) claim(scope, name string, pos Position) (first Position, taken bool) {
	key := scope + " " + name
	if first, taken = b.names[key]; !taken {
		b.names[key] = pos
	}
	return first, taken
}

// maxAdvised is the number of mistakes after which advice that needs a search is left out, so that
// a file full of mistakes also takes linear time.
const maxAdvised = 100

// flawed tells whether there is a mistake in the section that is being added: what it
// does not say may be what was meant.
func (b *builder) flawed(e *entity) bool {
	return len(b.mistakes) > maxAdvised || slices.ContainsFunc(b.mistakes, func(p Problem) bool {
		return p.Pos.File == e.pos.File && !before(p.Pos, e.pos) && (b.next.Line == 0 || before(p.Pos, b.next))
	})
}

func before(a, b Position) bool { return a.Line < b.Line || a.Line == b.Line && a.Column < b.Column }

// finish adds what every Config has.
func (b *builder) finish() {
	if b.router == nil {
		b.addRouter(&entity{schema: schema.ByName("router"), given: map[string]*given{}})
	}
	if b.policy == nil {
		b.addPolicy(&entity{schema: schema.ByName("policy"), given: map[string]*given{}})
	}
	b.readPolicyDir()
}

// checkReferences reports attributes that name an entity which does not exist.
func (b *builder) checkReferences() {
	for _, g := range b.referrers {
		section := references[g.attr.Name]
		if _, ok := b.names[section+" "+g.text]; ok || b.part && section == "oauthProvider" {
			continue
		}
		var names, list []string
		if len(b.mistakes) <= maxAdvised {
			for key := range b.names {
				if name, ok := strings.CutPrefix(key, section+" "); ok {
					names = append(names, name)
				}
			}
		}
		if len(names) == 0 {
			b.mistake(g.value.pos, "there is no %s %s; add a section %[1]s with name: %[3]s", section, quoted(g.text), g.text)
			continue
		}
		slices.Sort(names)
		for _, name := range names {
			list = append(list, quoted(name))
		}
		b.unknown(g.value.pos, either(list), schema.Nearest(g.text, names), "there is no %s %s", section, quoted(g.text))
	}
}

// randomSuffix returns what makes a generated id unlikely to be taken.
func randomSuffix() string { return rand.Text()[:15] }
