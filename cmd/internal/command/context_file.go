package command

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/urfave/cli/v2"

	"sluice/router/control/files"
	"sluice/router/control/schema"
)

// decode parses a contexts file, which must not have more than one YAML document. Errors do not quote the file, because it
// may contain passwords.
func (s *Contexts) decode(text string) error {
	docs, err := files.ParseYAML(text)
	switch {
	case err != nil || len(docs) == 0:
		return err
	case len(docs) > 1:
		return fmt.Errorf("line %d begins a second document; merge it into the first", docs[1].Line)
	}
	s.Contexts = map[string]map[string]string{}
	s.unusable = map[string]error{}
	return eachEntry(docs[0], func(key, value *files.YAMLValue) (err error) {
		switch key.Text {
		case "current":
			s.Current, err = scalarOf(value)
			return err
		case "contexts":
			flags := ContextFlags()
			return eachEntry(value, func(name, body *files.YAMLValue) error {
				return s.decodeContext(name, body, flags)
			})
		}
		return mistakeAt(key, "the top level can have only current and contexts")
	})
}

func (s *Contexts) decodeContext(name, body *files.YAMLValue, flags []cli.Flag) error {
	options := map[string]string{}
	s.Contexts[name.Text] = options
	return eachEntry(body, func(key, value *files.YAMLValue) error {
		text, err := scalarOf(value)
		i := slices.IndexFunc(flags, func(f cli.Flag) bool { return f.Names()[0] == key.Text })
		if i < 0 {
			s.unusable[name.Text] = mistakeAt(key, `there is no such option; "sluice options" lists them`)
		} else if _, isBool := flags[i].(*cli.BoolFlag); isBool && text != "" {
			if yes, ok := schema.ParseBoolean(text); ok {
				text = strconv.FormatBool(yes)
			} else {
				s.unusable[name.Text] = mistakeAt(value, key.Text+" must be true or false")
			}
		}
		options[key.Text] = text
		return err
	})
}

func eachEntry(m *files.YAMLValue, visit func(key, value *files.YAMLValue) error) error {
	if m.Kind != files.YAMLMap && m.Kind != files.YAMLNull {
		return mistakeAt(m, "this must have the form NAME: VALUE")
	}
	lines := map[string]int{}
	for i, key := range m.Keys {
		if line, twice := lines[key.Text]; twice {
			return mistakeAt(key, fmt.Sprintf("this name is also on line %d", line))
		}
		lines[key.Text] = key.Line
		if err := visit(key, m.Values[i]); err != nil {
			return err
		}
	}
	return nil
}

func scalarOf(v *files.YAMLValue) (string, error) {
	switch v.Kind {
	case files.YAMLNull:
		return "", nil
	case files.YAMLList, files.YAMLMap:
		return "", mistakeAt(v, "the value must be text; put quotes around it")
	}
	return v.Text, nil
}

func mistakeAt(v *files.YAMLValue, reason string) error {
	return &files.YAMLError{Line: v.Line, Column: v.Column, Reason: reason}
}
