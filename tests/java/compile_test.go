package java

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"sluice/tests/harness"
)

var (
	toolsDir  = filepath.Join(harness.Root(), ".tools", "java")
	libraries = filepath.Join(toolsDir, "lib", "*")
	compiling sync.Mutex
)

// classPath compiles the Java sources, with every warning an error. The classes
// are kept under the hash of the sources and of pom.xml.
func classPath(t testing.TB) string {
	t.Helper()
	javac := harness.Tool(t, "javac")
	if jars, _ := filepath.Glob(libraries); len(jars) == 0 {
		harness.Missing(t, "the libraries of tests/java")
	}
	compiling.Lock()
	defer compiling.Unlock()
	files, hash := sources(t)
	classes := filepath.Join(toolsDir, "classes-"+hash)
	if _, err := os.Stat(classes); err != nil {
		scratch, err := os.MkdirTemp(toolsDir, "javac")
		must(t, err)
		defer func() { must(t, os.RemoveAll(scratch)) }()
		// -path and -classfile concern the manifests and annotations of the libraries.
		args := []string{"-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", "--release", "25", "-Xlint:all,-path,-classfile", "-Werror", "-proc:none",
			"-parameters", "-cp", libraries, "-d", scratch}
		if output, err := exec.Command(javac, append(args, files...)...).CombinedOutput(); err != nil {
			t.Fatalf("javac: %v\n%s", err, output)
		}
		// Another test process may have been first.
		if err := os.Rename(scratch, classes); !os.IsExist(err) {
			must(t, err)
		}
	}
	return strings.Join([]string{classes, "src/main/resources", libraries}, string(os.PathListSeparator))
}

func sources(t testing.TB) (files []string, hash string) {
	must(t, filepath.WalkDir("src/main/java", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".java") {
			files = append(files, path)
		}
		return err
	}))
	var all []byte
	for _, file := range append([]string{"pom.xml"}, files...) {
		text, err := os.ReadFile(file)
		must(t, err)
		all = append(all, text...)
	}
	return files, fmt.Sprintf("%.8x", sha256.Sum256(all))
}
