package config

import (
	"errors"
	"fmt"
	"strings"

	"sluice/router/address"
	"sluice/router/address/filter"
	respelling "sluice/router/address/spelling"
	"sluice/router/address/subscription"
)

// An address section whose pattern is $share/NAME/TOPIC, after the prefix of a tenant if it has one, declares that subscription.

// A Declaration is a subscription that an address section declares.
type Declaration struct {
	// Spec is never Implicit. Whether the subscription is depends on the other sections.
	Spec   subscription.Spec
	Filter *filter.Filter // nil for none
}

// namesSubscription reports whether the section is meant to declare a subscription.
func (a *Address) namesSubscription() bool {
	_, is := subscription.ParsePublic(address.Trim(a.Pattern + a.Prefix))
	return is
}

// Key identifies the section among the address sections. Declarations that differ only in clientId or selector have different keys.
func (a *Address) Key() string {
	key := a.Match.String()
	if a.ClientID != "" {
		key += fmt.Sprintf(" with clientId %q", a.ClientID)
	}
	if a.Selector != "" {
		key += fmt.Sprintf(" with selector %q", a.Selector)
	}
	return key
}

// Declaration returns the subscription that the section declares. It returns nil for any other section, and with it an error if
// the section is a declaration that is not valid.
func (a *Address) Declaration() (*Declaration, error) {
	s, is := subscription.ParsePublic(address.Trim(a.Pattern + a.Prefix))
	switch {
	case !is:
		return nil, nil
	case a.Prefix != "":
		return nil, fmt.Errorf("a prefix cannot declare a subscription; write pattern: %s, exactly as the workers write their source", quoted(a.Prefix))
	case s.Share == "" || s.Address == "" || subscription.IsPattern(s.Share):
		return nil, errors.New("a section declares one subscription, with the pattern $share/NAME/TOPIC; only TOPIC may have wildcards")
	case !subscription.ValidClientID(a.ClientID):
		return nil, errors.New("clientId has a zero byte; remove it")
	}
	s.Container = a.ClientID
	s.DeclareUpstream()
	if s.IsUpstream() && s.Tenant+a.ClientID+a.Selector != "" {
		return nil, errors.New("an upstream subscription has no tenant, clientId or selector; write only pattern: $share/$upstream/TOPIC")
	}
	f, err := filter.ParseSelector(a.Selector)
	if err != nil {
		return nil, fmt.Errorf("selector: %s", err.AMQP().Description)
	}
	if refusal := s.Validate(); refusal != nil {
		return nil, errors.New(refusal.Description)
	}
	return &Declaration{s, f}, nil
}

// checkDeclaration reports the errors in a declaration that can be found without reading other sections.
func (b *builder) checkDeclaration(e *entity, a *Address) {
	switch d, err := a.Declaration(); {
	case err != nil && strings.HasPrefix(err.Error(), "selector"):
		b.mistake(e.posOf("selector"), "%v", err)
	case err != nil:
		b.mistake(e.posOf(a.given()), "%v", err)
	case a.namesSubscription():
		if a.Distribution == Closest {
			b.mistake(e.posOf("distribution"), "the workers of a subscription are always balanced; remove distribution: closest")
		}
		if g := e.get("keepSubscriptionSeconds"); g != nil && !g.isDefault() {
			b.needless(g.pos, "keepSubscriptionSeconds has no effect on a declared subscription, which is kept for ever")
		}
		b.reviewTopic(e, d.Spec)
		b.reviewSelector(e, a.Selector)
	default:
		for _, name := range []string{"selector", "clientId"} {
			if e.text(name) != "" {
				b.mistake(e.posOf(name), "%s applies only to a declared subscription; write pattern: $share/NAME/TOPIC", name)
			}
		}
	}
}

// reviewTopic warns of a declared topic in another product's syntax, which would match none of the intended messages.
func (b *builder) reviewTopic(e *entity, s subscription.Spec) {
	t := respelling.Translate(s.Address, func(name string) bool { return name == s.Address })
	if t.Wildcard || t.LosesWord || t.Options {
		s.Address = t.Address
		b.warn(e.posOf("pattern"), "the pattern has another product's spelling: %s; write %s", t.Why, quoted(s.Public()))
	}
}

// reviewSelector warns of a declared selector that is legal, but probably does not select the intended messages.
func (b *builder) reviewSelector(e *entity, selector string) {
	m := filter.ReviewSelector(selector)
	if m == nil {
		return
	}
	remedy := "correct it"
	if m.Right != "" {
		remedy = "write " + m.Right
	}
	b.warn(e.posOf("selector"), "the selector has a likely mistake: %s %s; %s", m.Wrong, m.Why, remedy)
}

// checkDeclaredTopics reports an error for each declared subscription whose topic cannot have it.
func (b *builder) checkDeclaredTopics() {
	c := b.config
	var sections *address.Tree[*Address]
	for i := range c.Addresses {
		d, _ := c.Addresses[i].Declaration()
		if d == nil {
			continue
		}
		if d.Spec.IsUpstream() {
			if c.Router.Mode != EdgeMode && !b.part {
				b.mistake(c.Addresses[i].Pos, "only a tenant's edge router can declare %s; remove the section", quoted(d.Spec.Public()))
			}
			continue // its pattern may cover more than this router's topics
		}
		if sections == nil {
			sections = c.addressTree()
		}
		at, _ := sections.Match(d.Spec.Source())
		undecided := at == nil || !at.DecidesDistribution()
		isTopic := (at != nil && at.Distribution == Topic) || (at == nil && c.Router.DefaultDistribution == Topic)
		isJMSTopic := undecided && !subscription.IsPattern(d.Spec.Address)
		if !isTopic && !isJMSTopic && (at != nil || !b.part) { // if the configuration is partial, the router may have the section
			b.mistake(c.Addresses[i].Pos, "the subscription %s is declared, but %s is not a topic; give it an address section with distribution: topic",
				quoted(d.Spec.Public()), quoted(d.Spec.Source()))
		}
	}
}

// addressTree returns an index of the address sections.
func (c *Config) addressTree() *address.Tree[*Address] {
	sections := new(address.Tree[*Address])
	for i := range c.Addresses {
		sections.Insert(c.Addresses[i].Match, &c.Addresses[i])
	}
	return sections
}
