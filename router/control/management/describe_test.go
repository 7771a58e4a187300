package management

import (
	"strings"
	"testing"

	"sluice/router/control/schema"
)

func TestSchemaOfAnAttribute(t *testing.T) {
	for _, c := range []struct {
		attribute schema.Attribute
		want      string
	}{
		{schema.Attribute{Type: schema.Bytes, Default: "2048", Required: true, Doc: "Size."}, `{type:"integer",default:int(2048),required:true,description:"Size."}`},
		{schema.Attribute{Type: schema.Boolean, Default: "true", Deprecated: true}, `{type:"boolean",default:true,deprecated:true}`},
		{schema.Attribute{Type: schema.Boolean, Default: "false", Graph: true}, `{type:"boolean",default:false,graph:true}`},
		{schema.Attribute{Type: schema.Enum, Enum: []string{"in", "out"}, Default: "in", Unique: true}, `{type:["in","out"],default:"in",unique:true}`},
	} {
		if got := show(attributeSchema(&c.attribute)); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestSchemaOfAnEntity(t *testing.T) {
	e := &schema.Entity{
		Name: "thing", Doc: "A thing.", Operations: []string{"READ"}, Referential: true, Deprecated: true, Singleton: true,
		Attributes: []*schema.Attribute{{Name: "type"}, {Name: "hidden", Type: schema.CoreOnly}, {Name: "size", Type: schema.Integer}},
	}
	const want = `{attributes:{size:{type:"integer"}},operations:["READ"],description:"A thing.",fullyQualifiedType:"...thing",references:true,deprecated:true,singleton:true}`
	if got := show(entitySchema(e)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	_, _, text := ask(t, NewDesk(newFake(t)), properties("operation=GET-JSON-SCHEMA"), nil)
	if strings.Contains(text.(string), "\n") {
		t.Error("the schema is indented although the request has no indent")
	}
}

func TestKeysOfEndpoints(t *testing.T) {
	for text, want := range map[string]string{
		"web": "web", "a:1:b": "a:1:b", "listener/host:1:web": "web", "listener/[::1]:1:web": "web", "listener/host:1": "host:1", "listener/[::1]:1": "[::1]:1",
	} {
		if got := endpointKey("listener", text); got != want {
			t.Errorf("%s has the key %q, want %q", text, got, want)
		}
	}
}

func TestMissingValuesSortLast(t *testing.T) {
	for _, key := range []sortKey{{}, {descending: true}} {
		if key.compare("a", nil) >= 0 || key.compare("", "a") <= 0 || key.compare(nil, "") != 0 {
			t.Errorf("%+v does not put them last", key)
		}
	}
}

func TestConditionsMatchListsWhateverTheirCase(t *testing.T) {
	if text := textOf([]any{"Ann", "bob"}); text != "Ann, bob" || !containsAny([]string{"x", "BOB"})(text) || containsAny([]string{"x"})(text) {
		t.Errorf("the text %q is matched wrongly", text)
	}
}
