package tlsprofile

import (
	"context"
	"strings"

	"sluice/router/control/internal/filewatch"
)

// files returns the names of all the files that a profile reads.
func (s *Spec) files() []string {
	var files []string
	for _, f := range []string{s.CACertFile, s.CertFile, s.PrivateKeyFile, s.UIDNameMappingFile, s.CRLFile} {
		if f != "" {
			files = append(files, f)
		}
	}
	if f, ok := strings.CutPrefix(s.Password, "file:"); ok {
		files = append(files, strings.TrimSpace(f))
	}
	return files
}

// Watch reloads the profile after its files change, until ctx is done. It logs what it does.
func (p *Profile) Watch(ctx context.Context) {
	filewatch.Run(ctx, p.spec.files(), p.Reload, func(err error) {
		if err != nil {
			p.log.Error().Err(err).Msg("the changed files of an sslProfile cannot be used, so the router keeps the old ones")
			return
		}
		p.log.Info().Msg("the router has reloaded the changed files of an sslProfile")
	})
}
