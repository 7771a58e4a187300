package management

import (
	"fmt"
	"testing"

	"sluice/router/control/schema"
)

func TestIntegerAttributesTakeWholeFloats(t *testing.T) {
	attribute := schema.ByName("router.config.address").Attribute("waitingHighBytes")
	for v, want := range map[any]string{
		1048576.0:        "int64 1048576",
		float32(1048576): "int64 1048576",
		1048576.5:        "The attribute 'waitingHighBytes' must be an integer, but is 1048576.5",
		1e17:             "The attribute 'waitingHighBytes' is 100000000000000000, which is too large for an exact floating-point number; give it as an integer",
	} {
		n, err := coerce(attribute, v)
		got := fmt.Sprintf("%T %[1]v", n)
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%v: got %s, want %s", v, got, want)
		}
	}
}
