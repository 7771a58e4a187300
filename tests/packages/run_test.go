//go:build linux

package packages

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"sluice/tests/harness"
)

// unpack writes the files of an archive below a folder.
func unpack(t testing.TB, r io.Reader, dir string) {
	t.Helper()
	files := tar.NewReader(r)
	for {
		h, err := files.Next()
		if err == io.EOF {
			return
		}
		must(t, err)
		path := filepath.Join(dir, h.Name)
		if h.Typeflag == tar.TypeDir {
			must(t, os.MkdirAll(path, 0o755))
			if h.Uid != 0 {
				must(t, os.Chown(path, h.Uid, h.Gid))
			}
			continue
		}
		must(t, os.MkdirAll(filepath.Dir(path), 0o755))
		data, err := io.ReadAll(files)
		must(t, err)
		must(t, os.WriteFile(path, data, h.FileInfo().Mode()))
	}
}

// serve runs a router until the test ends, and returns when somebody can connect.
func (m *machine) serve(cmd *exec.Cmd, client string) {
	m.t.Helper()
	var log bytes.Buffer
	cmd.Stdout, cmd.Stderr = &log, &log
	must(m.t, cmd.Start())
	done := make(chan struct{})
	go func() {
		cmd.Wait()
		close(done)
	}()
	m.t.Cleanup(func() {
		cmd.Process.Signal(syscall.SIGTERM)
		<-done
		if !cmd.ProcessState.Success() || m.t.Failed() {
			m.t.Errorf("the router has ended with %v\n%s", cmd.ProcessState, &log)
		}
	})
	for start := time.Now(); m.command(client, "stat").Run() != nil; time.Sleep(20 * time.Millisecond) {
		if time.Since(start) > harness.Patience {
			m.t.Fatal("nobody can connect to the router")
		}
	}
}

// The archive needs nothing but itself: not even a shell.
func TestArchive(t *testing.T) {
	m := bare(t)
	f, err := os.Open(one(t, released(t), "*.tar.gz"))
	must(t, err)
	defer f.Close()
	z, err := gzip.NewReader(f)
	must(t, err)
	unpack(t, z, m.root)
	sluice := "/sluice_1.0.0_linux_" + runtime.GOARCH + "/sluice"
	m.serve(m.command(sluice, "run"), sluice)
	m.message(sluice)
}

const imageConfiguration = `listener {
    host: 127.0.0.1
}
listener {
    port: 5671
    saslUsersFile: /etc/sluice/users
    requireSsl: no
}
`

// imageSettings say how a container of the image starts.
type imageSettings struct {
	User                 string
	Env, Entrypoint, Cmd []string
	Volumes              map[string]any
}

// unpackImage gives a bare machine the files of the image.
func (m *machine) unpackImage() imageSettings {
	t := m.t
	file := one(t, released(t), "*_image_*.tar")
	f, err := os.Open(file)
	must(t, err)
	defer f.Close()
	layout := t.TempDir()
	unpack(t, f, layout)
	read := func(digest string, v any) {
		t.Helper()
		data, err := os.ReadFile(filepath.Join(layout, strings.ReplaceAll(digest, "sha256:", "blobs/sha256/")))
		must(t, err)
		must(t, json.Unmarshal(data, v))
	}
	type descriptor struct{ Digest string }
	var index struct{ Manifests []descriptor }
	read("index.json", &index)
	var manifest struct {
		Config descriptor
		Layers []descriptor
	}
	read(index.Manifests[0].Digest, &manifest)
	var image struct{ Config imageSettings }
	read(manifest.Config.Digest, &image)
	for _, l := range manifest.Layers {
		data, err := os.Open(filepath.Join(layout, strings.ReplaceAll(l.Digest, "sha256:", "blobs/sha256/")))
		must(t, err)
		z, err := gzip.NewReader(data)
		must(t, err)
		unpack(t, z, m.root)
		data.Close()
	}
	return image.Config
}

// Without arguments the image names two ways to start it, and both work. Its user is not root, and it is small.
func TestImage(t *testing.T) {
	m := bare(t)
	if info, err := os.Stat(one(t, released(t), "*_image_*.tar")); err != nil || info.Size() > 20<<20 {
		t.Errorf("%v, the image has %d bytes", err, info.Size())
	}
	c := m.unpackImage()
	user, _, _ := strings.Cut(c.User, ":")
	id, err := strconv.Atoi(user)
	if err != nil || id == 0 {
		t.Fatalf("the user is %q", c.User)
	}
	// container returns the process of "docker run IMAGE ARGS".
	container := func(args ...string) *exec.Cmd {
		if len(args) == 0 {
			args = c.Cmd
		}
		cmd := m.command(slices.Concat(c.Entrypoint, args)...)
		cmd.Env = c.Env
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: uint32(id), Gid: uint32(id)}
		return cmd
	}
	out, err := container().CombinedOutput()
	ways := regexp.MustCompile(`(?m)^ +docker run .* IMAGE (.*)$`).FindAllStringSubmatch(string(out), -1)
	if err == nil || len(ways) != 2 {
		t.Fatalf("without arguments: %v\n%s", err, out)
	}
	must(t, os.WriteFile(m.root+"/etc/sluice/users", []byte("alice:{plain}secret\n"), 0o644))
	must(t, os.WriteFile(m.root+"/etc/sluice/sluice.conf", []byte(imageConfiguration), 0o644))
	for _, way := range ways {
		t.Run(way[1], func(t *testing.T) {
			m := &machine{t, m.root}
			m.serve(container(strings.Fields(way[1])...), c.Entrypoint[0])
			m.message(c.Entrypoint[0])
			// A published port does not arrive at 127.0.0.1.
			open := way[1] == "--allow-insecure"
			url := map[bool]string{true: "amqp://127.0.0.2:5672", false: "amqp://127.0.0.2:5671"}[open]
			if out, err := container("bench", "--count", "1", "--url", url).CombinedOutput(); (err == nil) != open {
				t.Errorf("without a login: %v\n%s", err, out)
			}
			if open {
				return
			}
			if out, err := container("bench", "--count", "1", "--url", url, "--user", "alice", "--password", "secret").CombinedOutput(); err != nil {
				t.Errorf("with a login: %v\n%s", err, out)
			}
		})
	}
	if data, err := os.ReadFile(m.root + "/etc/ssl/certs/ca-certificates.crt"); err != nil || !bytes.Contains(data, []byte("BEGIN CERTIFICATE")) {
		t.Errorf("%v, the image does not know the public authorities", err)
	}
}

// Two builds of one commit are equal, byte for byte, wherever the source is.
func TestBuildsAreEqual(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		harness.Missing(t, "git")
	}
	first := released(t)
	elsewhere := t.TempDir()
	list := exec.Command("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	list.Dir = harness.Root()
	names, err := list.Output()
	must(t, err)
	for name := range strings.SplitSeq(strings.TrimRight(string(names), "\x00"), "\x00") {
		data, err := os.ReadFile(filepath.Join(harness.Root(), name))
		if os.IsNotExist(err) {
			continue // removed, and not committed yet
		}
		must(t, err)
		to := filepath.Join(elsewhere, name)
		must(t, os.MkdirAll(filepath.Dir(to), 0o700))
		must(t, os.WriteFile(to, data, 0o600))
	}
	t.Setenv("GOMAXPROCS", "1")
	t.Setenv("TZ", "Asia/Tokyo")
	second := packages(t, elsewhere, "1.0.0", everything)
	sums, err := os.ReadFile(first + "/SHA256SUMS")
	must(t, err)
	again, err := os.ReadFile(second + "/SHA256SUMS")
	must(t, err)
	if n := strings.Count(string(sums), "\n"); n != 6 {
		t.Errorf("%d packages", n)
	}
	if !bytes.Equal(sums, again) {
		t.Errorf("the builds differ:\n%s\n%s", sums, again)
	}
}

// Helm accepts the packaged chart, which names the image of its release.
func TestChart(t *testing.T) {
	values := filepath.Join(harness.Root(), "deploy/kubernetes/mesh.values.yaml")
	out, err := exec.Command(harness.Tool(t, "helm"), "template", released(t)+"/sluice-1.0.0.tgz", "--values", values).CombinedOutput()
	if err != nil || !bytes.Contains(out, []byte(`image: "sluice:1.0.0"`)) {
		t.Errorf("%v\n%.500s", err, out)
	}
}
