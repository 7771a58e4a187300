package admincmd

import (
	"slices"
	"strings"

	"sluice/cmd/internal/command"
	"sluice/cmd/internal/management"
	"sluice/cmd/internal/render"
)

// queryKeys are the valid keys in the body of a QUERY. Routers ignore unknown keys, which would hide a typo, so the command
// rejects them.
var queryKeys = []string{"attributeNames", "where", "orderBy", "limit", "totals"}

// queryBody parses --body. It removes attributeNames from the result, and appends those names to the command's arguments.
func (m *managing) queryBody() (map[string]any, error) {
	if m.body == "" {
		return nil, nil
	}
	v, err := management.JSON(strings.NewReader(m.body))
	if err != nil {
		return nil, command.Usagef("--body: %w", err)
	}
	body, ok := v.(map[string]any)
	if !ok {
		return nil, command.Usagef("--body must be a JSON object with %s", command.OrList(queryKeys))
	}
	for key := range body {
		if !slices.Contains(queryKeys, key) {
			return nil, command.Usagef("--body: a query has no key %q%s", key, command.Suggest(key, queryKeys))
		}
	}
	names, isList := body["attributeNames"].([]any)
	if !isList && body["attributeNames"] != nil {
		return nil, command.Usagef("--body: attributeNames must be a list of strings")
	}
	for _, v := range names {
		name, ok := v.(string)
		if !ok {
			return nil, command.Usagef("--body: attributeNames must be a list of strings")
		}
		m.arguments = append(m.arguments, name)
	}
	delete(body, "attributeNames")
	return body, nil
}

// noteSelection prints notes about the first page of a query: that the router has ignored --body, and the totals, if the
// page has any.
func (m *managing) noteSelection(body map[string]any, p *management.Page) {
	if len(body) > 0 && !p.Selected {
		m.note("the router has ignored --body, and lists all entities")
	}
	if totals, err := render.JSON(management.Plain(p.Totals)); p.Totals != nil && err == nil {
		m.note("totals: %s", totals)
	}
}
