package main

import (
	"compress/gzip"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	_ "github.com/goreleaser/nfpm/v2/rpm"
)

const (
	summary     = "AMQP 1.0 message router"
	description = summary + `
sluice passes messages between clients, brokers and other routers, by address.
It needs no disk. It understands the configuration of Qpid Dispatch Router.`
)

func (r *release) deb(p *program) error {
	info, err := r.linux(p, "deb", map[string]string{"completion/_sluice": "/usr/share/zsh/vendor-completions/_sluice"})
	if err != nil {
		return err
	}
	info.Section, info.Priority = "net", "optional"
	info.Scripts.PreInstall = filepath.Join(r.root, "deploy/packages/scripts/deb-preinstall")
	needrestart := content(filepath.Join(r.root, "deploy/packages/needrestart.conf"), "/etc/needrestart/conf.d/sluice.conf", 0o644)
	needrestart.Type = files.TypeConfig
	info.Contents = append(info.Contents, needrestart, content(filepath.Join(r.work, "licences/copyright"), "/usr/share/doc/sluice/copyright", 0o644))
	license, err := os.ReadFile(filepath.Join(r.root, "LICENSE"))
	if err != nil {
		return err
	}
	others, err := os.ReadFile(filepath.Join(r.work, "licences/THIRD-PARTY"))
	if err != nil {
		return err
	}
	if err := r.keep("licences/copyright", string(license)+"\n"+string(others)); err != nil {
		return err
	}
	return r.pack(info, "deb")
}

func (r *release) rpm(p *program) error {
	info, err := r.linux(p, "rpm", map[string]string{"completion/_sluice": "/usr/share/zsh/site-functions/_sluice"})
	if err != nil {
		return err
	}
	info.License = "Apache-2.0"
	info.RPM.Scripts.PostTrans = filepath.Join(r.root, "deploy/packages/scripts/rpm-posttrans")
	info.RPM.BuildHost = "localhost" // otherwise that of the machine
	return r.pack(info, "rpm")
}

func content(from, to string, mode os.FileMode) *files.Content {
	return &files.Content{Source: from, Destination: to, FileInfo: &files.ContentFileInfo{Mode: mode}}
}

// linux returns what packages of all distributions have in common. more has files from the folder
// for work whose place differs.
func (r *release) linux(p *program, format string, more map[string]string) (*nfpm.Info, error) {
	info := &nfpm.Info{
		Name: "sluice", Arch: p.processor, Platform: "linux", Version: r.version, VersionSchema: "none",
		Maintainer: "The authors of sluice", Description: description, MTime: r.time,
	}
	info.Umask = 0o022
	conf := content(filepath.Join(r.root, "deploy/packages/sluice.conf"), "/etc/sluice/sluice.conf", 0o644)
	conf.Type = files.TypeConfigNoReplace
	info.Contents = files.Contents{
		conf,
		content(p.path, "/usr/bin/sluice", 0o755),
		content(filepath.Join(r.root, "deploy/packages/scripts/check-services"), "/usr/libexec/sluice-check-services", 0o755),
		content(filepath.Join(r.root, "deploy/sluice.service"), "/usr/lib/systemd/system/sluice.service", 0o644),
		content(filepath.Join(r.root, "deploy/sluice-names.service"), "/usr/lib/systemd/system/sluice-names.service", 0o644),
		content(filepath.Join(r.work, "completion/sluice.bash"), "/usr/share/bash-completion/completions/sluice", 0o644),
		content(filepath.Join(r.work, "completion/sluice.fish"), "/usr/share/fish/vendor_completions.d/sluice.fish", 0o644),
	}
	for from, to := range more {
		info.Contents = append(info.Contents, content(filepath.Join(r.work, from), to, 0o644))
	}
	documents, err := r.documents("/usr/share/doc/sluice")
	if err != nil {
		return nil, err
	}
	for _, e := range documents {
		info.Contents = append(info.Contents, content(e.from, e.to, e.mode))
	}
	pages, err := os.ReadDir(filepath.Join(r.work, "man"))
	if err != nil {
		return nil, err
	}
	for _, page := range pages {
		small, err := r.compress("man/" + page.Name())
		if err != nil {
			return nil, err
		}
		section := strings.TrimPrefix(filepath.Ext(page.Name()), ".")
		info.Contents = append(info.Contents, content(small, "/usr/share/man/man"+section+"/"+page.Name()+".gz", 0o644))
	}
	script := func(name string) string { return filepath.Join(r.root, "deploy/packages/scripts", format+"-"+name) }
	info.Scripts = nfpm.Scripts{PostInstall: script("postinstall"), PreRemove: script("preremove"), PostRemove: script("postremove")}
	return info, nil
}

// compress returns the path of a copy in the format gzip, which has neither a name nor a time.
func (r *release) compress(name string) (string, error) {
	data, err := os.ReadFile(filepath.Join(r.work, name))
	if err != nil {
		return "", err
	}
	var small strings.Builder
	z, _ := gzip.NewWriterLevel(&small, gzip.BestCompression)
	_, err = z.Write(data)
	return filepath.Join(r.work, "gz", name), errors.Join(err, z.Close(), r.keep("gz/"+name, small.String()))
}

func (r *release) pack(info *nfpm.Info, format string) error {
	packager, err := nfpm.Get(format)
	if err != nil {
		return err
	}
	info = nfpm.WithDefaults(info)
	if err := nfpm.PrepareForPackager(info, format); err != nil {
		return err
	}
	f, err := r.create(packager.ConventionalFileName(info))
	if err != nil {
		return err
	}
	defer f.Close()
	return packager.Package(info, f)
}
