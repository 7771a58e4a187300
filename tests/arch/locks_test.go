package arch

import (
	"flag"
	"go/ast"
	"go/types"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the lock order that debug builds check")

// The order of locks is in links/doc.go, which names every lock of the router, and no
// other.
func TestLocksAreInOrder(t *testing.T) {
	order, locks := documentedOrder(t), declaredLocks(t)
	for name := range locks {
		if order[name] == nil {
			t.Errorf("%s is not in links/doc.go", name)
		}
	}
	for name, below := range order {
		if _, declared := locks[name]; !declared {
			t.Errorf("links/doc.go names %s, which is not there", name)
		}
		if below[name] {
			t.Errorf("links/doc.go puts %s under itself", name)
		}
	}
}

// Debug builds check every lock of the data plane, against the order of links/doc.go.
func TestLocksAreChecked(t *testing.T) {
	order, locks := documentedOrder(t), declaredLocks(t)
	var checked []string
	byType := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(locks)) {
		l := locks[name]
		if l.typeArg == "" {
			if dataPlane(l.dir) {
				t.Errorf("%s is not checked: declare it as mutex[%s] or lock.Mutex[%[2]s]", name, l.owner)
			}
			continue
		}
		if l.typeArg != l.owner {
			t.Errorf("%s has the type %s: the type argument must be %s", name, l.typ, l.owner)
		}
		key := l.dir + " " + l.typ
		if other := byType[key]; other != "" {
			t.Errorf("%s and %s have the same type, and cannot be told apart: move one to a struct of its own", other, name)
		}
		byType[key] = name
		checked = append(checked, name)
	}
	want := "# Generated from links/doc.go. Each line has a checked lock, and those that may be taken under it.\n"
	for _, name := range checked {
		below := slices.DeleteFunc(slices.Clone(checked), func(b string) bool { return !order[name][b] })
		want += strings.Join(append([]string{name + ":"}, below...), " ") + "\n"
	}
	const path = "../lockorder/order.txt"
	if *update {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("%s does not agree with links/doc.go (read error: %v): run go test ./tests/arch -run Locks -update", path, err)
	}
}

func TestParseLockOrder(t *testing.T) {
	got := parseLockOrder(`Prose about p.T.prose.

	p.T.a                 a remark
	├─ p.T.b, p.T.c
	│  └─ p.T.d
	└─ p.T.e
	p.T.f
	└─ p.T.b, as above
	any other lock
	└─ p.T.y, p.T.z
`)
	want := map[string]string{"a": "b c d e y z", "b": "d y z", "c": "d y z", "d": "y z", "e": "y z", "f": "b d y z", "y": "", "z": ""}
	short := map[string]string{}
	for name, below := range got {
		short[strings.TrimPrefix(name, "p.T.")] = strings.ReplaceAll(strings.Join(slices.Sorted(maps.Keys(below)), " "), "p.T.", "")
	}
	if !maps.Equal(short, want) {
		t.Errorf("got %q, want %q", short, want)
	}
}

// A lockOrder has, for each lock, those that may be taken under it.
type lockOrder map[string]map[string]bool

func documentedOrder(t *testing.T) lockOrder {
	t.Helper()
	for _, f := range load(t) {
		if _, section, found := strings.Cut(f.ast.Doc.Text(), "# Locks"); found && f.path == "links/doc.go" {
			return parseLockOrder(section)
		}
	}
	t.Fatal("links/doc.go has no section about locks")
	return nil
}

var lockName = regexp.MustCompile(`\w+\.\w+\.\w+|any other lock`)

// parseLockOrder reads the trees in a comment. A lock that appears in several places has the descendants of all of them.
func parseLockOrder(comment string) lockOrder {
	const wildcard, indent = "any other lock", 3
	order := lockOrder{}
	var path [][]string // the locks of the lines from the root to here
	for line := range strings.Lines(comment) {
		line, inTree := strings.CutPrefix(line, "\t")
		if !inTree {
			continue
		}
		depth := (len([]rune(line)) - len([]rune(strings.TrimLeft(line, " ├└│─")))) / indent
		names := lockName.FindAllString(line, -1)
		for _, name := range names {
			if order[name] == nil {
				order[name] = map[string]bool{}
			}
			for _, above := range slices.Concat(path[:depth]...) {
				order[above][name] = true
			}
		}
		path = append(path[:depth], names)
	}
	leaves := order[wildcard]
	delete(order, wildcard)
	for name, below := range order {
		if !leaves[name] {
			maps.Copy(below, leaves)
		}
	}
	for via := range order { // the transitive closure
		for _, below := range order {
			if below[via] {
				maps.Copy(below, order[via])
			}
		}
	}
	return order
}

// A lockField is the declaration of a mutex.
type lockField struct {
	dir, owner string
	typ        string
	typeArg    string // empty for the types of package sync
}

var mutexType = regexp.MustCompile(`^(?:sync\.(?:RW)?Mutex|(?:mutex|lock\.(?:RW|Striped)?Mutex)\[(.+)\])$`)

// declaredLocks returns the mutexes of the router, by package.Type.field.
func declaredLocks(t *testing.T) map[string]lockField {
	t.Helper()
	locks := map[string]lockField{}
	for _, f := range load(t) {
		if f.test || layer(f.dir) < 0 || under(f.dir, "cmd") || f.dir == "amqp/amqptest" {
			continue
		}
		for n := range ast.Preorder(f.ast) {
			spec, ok := n.(*ast.TypeSpec)
			if !ok {
				continue
			}
			for n := range ast.Preorder(spec.Type) {
				field, ok := n.(*ast.Field)
				if !ok {
					continue
				}
				if m := mutexType.FindStringSubmatch(types.ExprString(field.Type)); m != nil {
					for _, name := range field.Names {
						locks[f.ast.Name.Name+"."+spec.Name.Name+"."+name.Name] = lockField{f.dir, spec.Name.Name, m[0], m[1]}
					}
				}
			}
		}
	}
	return locks
}

// poisonOnly reports whether the file is compiled only with the build tag "poison".
func (f file) poisonOnly() bool {
	return len(f.ast.Comments) > 0 && f.ast.Comments[0].List[0].Text == "//go:build poison"
}
