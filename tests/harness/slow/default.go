package slow

import (
	"flag"
	"os"
	"regexp"
	"slices"
	"testing"
)

var selectsTests = regexp.MustCompile(`^--?test\.(run|bench|fuzz)(=|$)`)

// init makes -short the default. The command line is parsed later, so -short=false overrides it.
func init() {
	if !testing.Testing() || os.Getenv("SLUICE_FULL") != "" || slices.ContainsFunc(os.Args[1:], selectsTests.MatchString) {
		return
	}
	testing.Init()
	if err := flag.Set("test.short", "true"); err != nil {
		panic(err)
	}
}
