package recollection

import (
	"os"
	"testing"

	"github.com/rs/zerolog"

	"sluice/router/address/subscription"
	"sluice/router/forward/lasting"
)

func TestOnlySubscriptionsThatHoldPublishersAreListed(t *testing.T) {
	const durable = lasting.Exists | lasting.Durable
	dir, all := t.TempDir(), map[string]lasting.View{}
	for share, status := range map[string]lasting.Status{"durable": durable, "shared": lasting.Exists, "closed": durable | lasting.Closed} {
		spec := subscription.Spec{Share: share, Address: "t/#"}
		all[spec.Name()] = lasting.View{Known: status}
	}
	f := New(dir, "a/b", zerolog.Nop())
	if err := f.write(all, false); err != nil {
		t.Fatal(err)
	}
	if err := f.write(nil, true); err != nil { // an isolated router forgets nothing
		t.Fatal(err)
	}
	if got := New(dir, "a/b", zerolog.Nop()).Read(); !got.Known || len(got.Durable) != 1 || got.Durable[0].Share != "durable" {
		t.Errorf("the next run knows %+v", got)
	}
	if err := f.write(nil, false); err != nil {
		t.Fatal(err)
	}
	if got := New(dir, "a/b", zerolog.Nop()).Read(); !got.Known || len(got.Durable) != 0 {
		t.Errorf("without any subscription, the next run knows %+v", got)
	}
}

func TestRouterThatHasNeverReachedTheMeshKnowsNothing(t *testing.T) {
	f := New(t.TempDir(), "a", zerolog.Nop())
	local := subscription.Spec{Share: "local", Address: "t/#"}
	if err := f.write(map[string]lasting.View{local.Name(): {Known: lasting.Exists | lasting.Durable}}, true); err != nil {
		t.Fatal(err)
	}
	if got := f.Read(); got.Known {
		t.Errorf("the next run knows %+v", got)
	}
}

func TestUnreadableFileMeansNoKnowledge(t *testing.T) {
	for _, text := range []string{"", "{", `{"version":2}`, `{"version":1,"subscriptions":["orders"]}`} {
		f := New(t.TempDir(), "a", zerolog.Nop())
		if err := os.WriteFile(f.path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if f.Read().Known {
			t.Errorf("%q is believed", text)
		}
		if err := f.write(nil, false); err != nil || !f.Read().Known {
			t.Errorf("%q has not been replaced: %v", text, err)
		}
	}
}
