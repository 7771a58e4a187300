package terminal

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"sluice/tests/harness"
)

var consoleBlock = regexp.MustCompile("(?ms)^```console\n(.*?)^```$")

// Ports returns a replacer that substitutes free ports for the ports that the guide uses. The given pairs of old and new
// text take precedence.
func (s *Terminal) Ports(oldnew ...string) *strings.Replacer {
	for _, port := range []string{"55671", "55672", "5671", "5672", "5673", "5674", "5681"} {
		oldnew = append(oldnew, port, strconv.Itoa(harness.FreePort(s.t)))
	}
	return strings.NewReplacer(oldnew...)
}

// InstallProton makes python3 the system's Python, which has Qpid Proton.
func (s *Terminal) InstallProton() {
	const python = "/usr/bin/python3"
	if exec.Command(python, "-c", "from proton import Message").Run() != nil {
		harness.Missing(s.t, "python3-qpid-proton")
	}
	s.Install("python3", python)
}

// Recipe runs the console examples of the page recipe-NAME.md in a copy of deploy/examples, and replaces text as Ports does.
// The recipe must leave no background job and no file behind.
func (s *Terminal) Recipe(name string, oldnew ...string) {
	s.t.Helper()
	ports := s.Ports(oldnew...)
	for _, file := range s.examples(harness.Root()) {
		if !slices.Contains([]string{".yaml", ".json", ".py", ".js", ".java", ".xml", ".properties"}, filepath.Ext(file)) {
			continue // such as files left over from running the recipe by hand
		}
		to := filepath.Join(s.Dir, file)
		s.must(os.MkdirAll(filepath.Dir(to), 0o700))
		s.must(os.WriteFile(to, []byte(ports.Replace(s.read(filepath.Join(harness.Root(), file)))), 0o600))
	}
	before := s.examples(s.Dir)
	page := s.read(filepath.Join(harness.Root(), "deploy/guide/recipe-"+name+".md"))
	for _, block := range consoleBlock.FindAllStringSubmatch(ports.Replace(page), -1) {
		s.Play(block[1])
	}
	if s.Compared < 2 {
		s.t.Errorf("only %d outputs were compared", s.Compared)
	}
	s.enter("wait")
	if after := s.examples(s.Dir); !slices.Equal(before, after) {
		s.t.Errorf("the files were\n%v\nand are now\n%v", before, after)
	}
}

// examples lists the contents of the recipes' directories, relative to root.
func (s *Terminal) examples(root string) []string {
	files, err := fs.Glob(os.DirFS(root), "deploy/examples/*/*")
	s.must(err)
	return files
}
