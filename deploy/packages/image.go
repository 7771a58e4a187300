package main

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"os"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// user is who runs the program in a container. Nobody else has this number, and it is not root.
const (
	user   = "65532"
	userID = 65532
)

// volume is where stored jobs go if a volume is mounted there. A new named volume takes the owner of the image's directory. The
// image declares no volume: the next container would not get the anonymous one, and its jobs would be lost.
const volume = "var/lib/sluice"

// image writes a container image: the program and the certificates of public authorities. There is
// no shell, and nothing that could be out of date.
func (r *release) image(p *program) error {
	layer, err := r.layer(p)
	if err != nil {
		return err
	}
	img := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	img, err = mutate.Append(img, mutate.Addendum{Layer: layer, History: v1.History{Created: v1.Time{Time: r.time}, CreatedBy: "make packages"}})
	if err != nil {
		return err
	}
	img, err = mutate.ConfigFile(img, &v1.ConfigFile{
		Created: v1.Time{Time: r.time}, OS: "linux", Architecture: p.processor,
		RootFS: must(img.ConfigFile()).RootFS, History: must(img.ConfigFile()).History,
		Config: v1.Config{
			User: user + ":" + user, Env: []string{"PATH=/usr/bin", "SLUICE_CRASH_DIR=/var/crash/sluice", "SLUICE_VOLUME=/" + volume},
			Entrypoint:   []string{"/usr/bin/sluice", "entrypoint"}, // see cmd/sluice/image.go
			ExposedPorts: map[string]struct{}{"5672/tcp": {}, "8672/tcp": {}},
			Labels: map[string]string{
				"org.opencontainers.image.title": "sluice", "org.opencontainers.image.description": summary,
				"org.opencontainers.image.version": r.version, "org.opencontainers.image.licenses": "Apache-2.0",
			},
		},
	})
	if err != nil {
		return err
	}
	f, err := r.create("sluice_" + r.version + "_image_" + p.processor + ".tar")
	if err != nil {
		return err
	}
	defer f.Close()
	return r.layout(f, img)
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err) // of an image in memory
	}
	return v
}

// layer is the file system of the image.
func (r *release) layer(p *program) (v1.Layer, error) {
	program, err := os.ReadFile(p.path)
	if err != nil {
		return nil, err
	}
	var roots bytes.Buffer
	for root := range bundle.Roots() {
		pem.Encode(&roots, &pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})
	}
	var files bytes.Buffer
	t := tar.NewWriter(&files)
	for _, dir := range []string{"etc/", "etc/sluice/", "etc/ssl/", "etc/ssl/certs/", "usr/", "usr/bin/", "var/", "var/lib/"} {
		if err := t.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: dir, Mode: 0o755, ModTime: r.time}); err != nil {
			return nil, err
		}
	}
	err = errors.Join(
		t.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: "var/crash/", Mode: 0o1777, ModTime: r.time}), // for any user
		t.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: volume + "/", Mode: 0o755, Uid: userID, Gid: userID, ModTime: r.time}),
		addText(t, "etc/passwd", 0o644, []byte("sluice:x:"+user+":"+user+":sluice:/:/usr/bin/sluice\n"), r.time),
		addText(t, "etc/group", 0o644, []byte("sluice:x:"+user+":\n"), r.time),
		addText(t, "etc/ssl/certs/ca-certificates.crt", 0o644, roots.Bytes(), r.time),
		addText(t, "usr/bin/sluice", 0o755, program, r.time),
		t.Close(),
	)
	if err != nil {
		return nil, err
	}
	return tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files.Bytes())), nil },
		tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
}

// layout writes an image as an OCI layout in an archive. The file manifest.json is for "docker load"
// of releases that do not know OCI layouts.
func (r *release) layout(w io.Writer, img v1.Image) error {
	t := tar.NewWriter(w)
	blob := func(h v1.Hash) string { return "blobs/" + h.Algorithm + "/" + h.Hex }
	manifest, config := must(img.Manifest()), must(img.RawConfigFile())
	raw, digest := must(img.RawManifest()), must(img.Digest())
	tag := r.imageTag()
	index := v1.IndexManifest{SchemaVersion: 2, MediaType: types.OCIImageIndex, Manifests: []v1.Descriptor{{
		MediaType: manifest.MediaType, Size: int64(len(raw)), Digest: digest,
		Platform:    &v1.Platform{OS: "linux", Architecture: must(img.ConfigFile()).Architecture},
		Annotations: map[string]string{"org.opencontainers.image.ref.name": tag, "io.containerd.image.name": "docker.io/library/sluice:" + tag},
	}}}
	layers := []string{}
	err := errors.Join(
		addText(t, "oci-layout", 0o644, []byte(`{"imageLayoutVersion":"1.0.0"}`), r.time),
		addText(t, "index.json", 0o644, must(json.Marshal(index)), r.time),
		addText(t, blob(digest), 0o644, raw, r.time),
		addText(t, blob(manifest.Config.Digest), 0o644, config, r.time),
	)
	for _, l := range must(img.Layers()) {
		z, err := l.Compressed()
		if err != nil {
			return err
		}
		data, err := io.ReadAll(z)
		if err != nil {
			return err
		}
		name := blob(must(l.Digest()))
		if err := addText(t, name, 0o644, data, r.time); err != nil {
			return err
		}
		layers = append(layers, name)
	}
	old := []map[string]any{{"Config": blob(manifest.Config.Digest), "RepoTags": []string{"sluice:" + tag}, "Layers": layers}}
	return errors.Join(err, addText(t, "manifest.json", 0o644, must(json.Marshal(old)), r.time), t.Close())
}
