package config

import "sluice/router/control/files"

// warnOfEscapes warns of a backslash that was probably meant literally.
func (r *reporter) warnOfEscapes(pos Position, written string) {
	if warning := files.EscapeWarning(written); warning != "" {
		r.warn(pos, "%s", warning)
	}
}
