package admission

import (
	"reflect"
	"slices"
	"testing"

	"sluice/amqp/messaging"
	"sluice/links"
)

// An embedded Forwarder would let the compiler pass a new method on to the address without a check.
func TestGuard_EmbedsNothing(t *testing.T) {
	for field := range reflect.TypeFor[guard]().Fields() {
		if field.Anonymous {
			t.Errorf("guard embeds %v; implement each method of links.Forwarder instead", field.Type)
		}
	}
}

// An askedTerminus is an anonymous terminus that records the addresses that it is asked about.
type askedTerminus struct {
	links.Forwarder
	asked []string
}

func (*askedTerminus) NeedsTo() bool { return true }

func (n *askedTerminus) Forks(to []byte, _ byte) bool {
	n.asked = append(n.asked, string(to))
	return false
}

func (n *askedTerminus) GatherRule(to []byte, _ byte) links.GatherRule {
	n.asked = append(n.asked, string(to))
	return links.GatherRule{}
}

func (n *askedTerminus) Posting(_ messaging.DeliveryState, to []byte) links.Posting {
	n.asked = append(n.asked, string(to))
	return nil
}

func TestGuard_AsksOnlyAboutTheTenantsAddresses(t *testing.T) {
	for to, want := range map[string][]string{
		"orders":          {"shop/orders", "shop/orders", "shop/orders"},
		"_local/qdrouter": nil,
	} {
		next := new(askedTerminus)
		g := &guard{next: next, of: &Connection{Tenant: "shop/"}}
		g.Forks([]byte(to), '0')
		g.GatherRule([]byte(to), '0')
		g.Posting(messaging.DeliveryState{}, []byte(to))
		if !slices.Equal(next.asked, want) {
			t.Errorf("for a message to %q, the guard asked about %q, want %q", to, next.asked, want)
		}
	}
}
