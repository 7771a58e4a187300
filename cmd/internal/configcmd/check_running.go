package configcmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"sluice/cmd/internal/command"
	"sluice/cmd/internal/management"
	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/router/control/schema"
)

// runningConfig queries the router for its current configuration, to compare with cfg. It also returns two attributes of
// the router entity: "managed" lists the entities that management has created (+), changed (~) or removed (-), and
// "sectionDigests" has the digests of the configuration file's sections that these changes override.
func runningConfig(ctx context.Context, a *command.Agents, cfg *config.Config) (running *config.Config, managed []string, digests map[string]string, err error) {
	client, err := a.Connect(ctx)
	if err != nil {
		return nil, nil, nil, command.NotAnswered(ctx, err)
	}
	var sections []config.Section
	reportsOmissions := false
	for _, section := range schema.FileNames() {
		entity := schema.ByFileName(section)
		q := management.Query{Type: entity.FullName()}
		for page, err := range q.Run(ctx, a.Here(client)) {
			if err != nil && entity.Support == schema.Own && ctx.Err() == nil {
				break // Qpid Dispatch does not know the type
			}
			if err != nil {
				return nil, nil, nil, command.NotAnswered(ctx, err)
			}
			reportsOmissions = reportsOmissions || page.Column("distributionOmitted") >= 0
			for _, row := range page.Rows {
				if at := page.Column("managed"); section == "router" && at >= 0 {
					list, _ := row[at].([]any)
					for _, e := range list {
						managed = append(managed, fmt.Sprint(e))
					}
				}
				if at := page.Column("sectionDigests"); at >= 0 {
					all, _ := management.Plain(row[at]).(map[string]any)
					digests = map[string]string{}
					for what, digest := range all {
						digests[what] = fmt.Sprint(digest)
					}
				}
				sections = append(sections, config.Section{Name: section, Values: settings(entity, page.Attributes, row)})
			}
		}
	}
	running, problems := config.LoadValues(sections, config.Options{ID: cfg.Router.ID, Elsewhere: true, Running: true})
	if running == nil {
		return nil, nil, nil, fmt.Errorf("the running router has a configuration that this version of sluice cannot read: %w", problems)
	}
	if !reportsOmissions {
		adoptOmissions(running, cfg)
	}
	return running, managed, digests, nil
}

// adoptOmissions makes running omit an attribute where cfg does, if running has the default of Qpid Dispatch.
// That router reports the value whether or not its file names it, and treats both alike.
func adoptOmissions(running, cfg *config.Config) {
	inCommon(running.Addresses, cfg.Addresses, (*config.Address).Key, func(old, now *config.Address) {
		old.DistributionOmitted = old.Distribution == config.Balanced && now.DistributionOmitted
		old.StreamAll = old.WholeBytes == 0 && now.StreamAll
	})
	inCommon(running.Connectors, cfg.Connectors, (*config.Connector).Key, func(old, now *config.Connector) {
		old.SharedTokens = !old.ConnectionPerClient && now.SharedTokens
	})
	inCommon(running.Listeners, cfg.Listeners, (*config.Listener).Key, func(old, now *config.Listener) {
		old.MaxFrameSizeOmitted = old.MaxFrameSize == config.DefaultFrameSize && now.MaxFrameSizeOmitted
		if old.IdleTimeout == config.RouterIdleTimeout && now.IdleTimeoutOmitted {
			old.IdleTimeout = now.IdleTimeout
		}
	})
}

// implicit has the values that management shows for some attributes that are not set. Setting such a value explicitly would
// have a different meaning, so settings leaves it out.
var implicit = map[string]any{"priority": int32(-1), "linkCapacity": int32(config.DefaultLinkCapacity), "sessionBytes": int32(4 << 20), "linkBytes": int32(1 << 20)}

// settings converts a row of a query to the attributes that a configuration file would have. It leaves out attributes that
// cannot be set, generated names and implicit values.
func settings(e *schema.Entity, names []string, row []any) map[string]any {
	given := map[string]any{}
	fixed := ""
	if i := slices.Index(names, "fixedLimits"); i >= 0 && i < len(row) {
		fixed, _ = row[i].(string)
	}
	for i, name := range names[:min(len(names), len(row))] {
		v := management.Plain(row[i])
		generated := name == "name" && strings.HasPrefix(fmt.Sprint(v), e.FileName()+"/")
		unset := implicit[name] != nil && v == implicit[name] && !strings.Contains(fixed, name)
		if a := e.Attribute(name); a != nil && a.Name == name && a.Settable() && !generated && !unset {
			given[name] = v
		}
	}
	for _, name := range []string{"authenticatePeer", "connectionPerClient", "distribution", "maxFrameSize", "wholeBytes"} {
		if i := slices.Index(names, name+"Omitted"); i >= 0 && i < len(row) && row[i] == true {
			delete(given, name)
		}
	}
	return given
}

// uncompared returns a line for each password that cannot be compared, because routers do not disclose passwords. It copies
// the passwords from cfg to running, so that they do not count as changes. The password of a private key gets only a note
// instead of a line, because it is already known to decrypt the key.
func uncompared(running, cfg *config.Config, notes io.Writer) (lines []command.PlanLine) {
	collector := cfg.Router.TraceCollector.Reveal()
	if shown := auth.RedactURLs(collector); shown != collector && shown == running.Router.TraceCollector.Reveal() {
		running.Router.TraceCollector = cfg.Router.TraceCollector
		lines = append(lines, command.PlanLine{Sign: "?", What: "router", Text: "the credentials in traceCollector cannot be compared; a change needs a restart"})
	}
	inCommon(running.Connectors, cfg.Connectors, (*config.Connector).Key, func(old, now *config.Connector) {
		old.SASLPassword = now.SASLPassword
		if now.SASLPassword != "" || old.SASLUsername != "" {
			lines = append(lines, command.PlanLine{Sign: "?", What: "connector " + now.Key(), Text: "saslPassword cannot be compared; if it has changed, the router reconnects"})
		}
	})
	inCommon(running.ProxyProfiles, cfg.ProxyProfiles, func(p *config.ProxyProfile) string { return p.Name }, func(old, now *config.ProxyProfile) {
		old.Password = now.Password
		if now.Password != "" || old.Username != "" {
			lines = append(lines, command.PlanLine{Sign: "?", What: "proxyProfile " + now.Name, Text: "password cannot be compared; if it has changed, its connectors reconnect"})
		}
	})
	inCommon(running.SSLProfiles, cfg.SSLProfiles, func(p *config.SSLProfile) string { return p.Name }, func(old, now *config.SSLProfile) {
		old.Password = now.Password
		if now.Password != "" {
			_, _ = fmt.Fprintf(notes, "note: the password of sslProfile %q cannot be compared; if it has changed, the router replaces the profile\n", now.Name)
		}
	})
	return lines
}

// inCommon calls f for each entity that is in both lists.
func inCommon[T any](old, now []T, key func(*T) string, f func(old, now *T)) {
	byKey := make(map[string]*T, len(old))
	for i := range old {
		byKey[key(&old[i])] = &old[i]
	}
	for i := range now {
		if o := byKey[key(&now[i])]; o != nil {
			f(o, &now[i])
		}
	}
}
