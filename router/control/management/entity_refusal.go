package management

import (
	"crypto/sha256"
	"fmt"

	"sluice/router/control/measure"
)

func (d *Desk) refusalKind() *kind {
	k := listedKind("refusal", d.router.Refusals, refusalIdentity, refusalValues)
	k.named = func(name string) (string, bool) { return name, true }
	return k
}

func refusalIdentity(r *measure.Refusal) string {
	key := fmt.Appendf(nil, "%q %t %t", []string{r.User, r.Host, r.Vhost, r.Address, r.Rule}, r.AtLogin, r.Others)
	return fmt.Sprintf("refusal/%s/%.8x", r.Kind, sha256.Sum256(key))
}

func refusalValues(r *measure.Refusal) map[string]any {
	return map[string]any{
		"kind": r.Kind, "user": orNil(r.User), "host": orNil(r.Host), "container": orNil(r.Container),
		"vhost": orNil(r.Vhost), "address": orNil(r.Address), "rule": r.Rule, "reason": r.Reason,
		"count": r.Count, "since": r.Since.Unix(), "last": r.Last.Unix(), "others": r.Others,
	}
}
