package management

import (
	"sluice/amqp/encoding"
	"sluice/router/control/measure"
	"sluice/router/control/triage"
)

// getProblemGroups applies package triage to the reports that the console has gathered from all routers. It reads nothing of
// this router, and maxRequest bounds its work.
//
// The body is a map. Its "reports" is a list of lists, each with the fields of reportFields. If "selected" is true, the reports
// are part of an earlier result, so they are neither sorted nor reduced to root causes. The reply refers to reports by index:
//
//	sorted   all reports, worst first
//	roots    the root causes
//	entries  a list of {members, effects, folded, summaries}; folded is a list of entries, and a summary is {text, examples},
//	         where an example is [index, name]
func (*Desk) getProblemGroups(q *request) (*reply, error) {
	body, err := q.bodyMap()
	if err != nil {
		return nil, err
	}
	rows, ok := members(body).get("reports").([]any)
	if !ok {
		return nil, badRequest("'reports' must be a list")
	}
	var selected bool
	if !decodeField(members(body).get("selected"), &selected) {
		return nil, badRequest("'selected' must be a boolean")
	}
	reports := make([]*triage.Report, len(rows))
	index := make(reportIndex, len(rows))
	for i, row := range rows {
		reports[i], err = decodeReport(i, row)
		if err != nil {
			return nil, err
		}
		index[reports[i]] = int32(i)
	}
	roots := reports
	if !selected {
		triage.Sort(reports)
		roots = triage.RootCauses(reports)
	}
	return value(statusOK, encoding.Map{
		{Key: "sorted", Value: index.reports(reports)},
		{Key: "roots", Value: index.reports(roots)},
		{Key: "entries", Value: index.entries(triage.Entries(roots))},
	})
}

// reportFields are the fields of a report in a request, in order. Each may be null.
var reportFields = [...]string{
	"router", "kind", "others", "critical", "partial", "rank", "since", "waiting", "cause", "address", "subject", "connectionId", "text", "explains",
	"slowWorkers",
}

func decodeReport(i int, row any) (*triage.Report, error) {
	values, _ := row.([]any)
	if len(values) != len(reportFields) {
		return nil, badRequest("Report %d must be a list of the %d fields %v", i, len(reportFields), reportFields)
	}
	var r triage.Report
	var kind string
	targets := [len(reportFields)]any{
		&r.Router, &kind, &r.Others, &r.Critical, &r.Partial, &r.Rank, &r.Since, &r.Waiting, &r.Cause, &r.Address, &r.Subject, &r.Connection, &r.Text, &r.Explains,
		&r.SlowWorkers,
	}
	for n, v := range values {
		if !decodeField(v, targets[n]) {
			return nil, badRequest("The field '%s' of report %d has the wrong type", reportFields[n], i)
		}
	}
	r.Kind = measure.ProblemKind(kind)
	return &r, nil
}

// decodeField stores v in target, and reports whether it has the target's type. Null leaves the target as it is.
func decodeField(v, target any) (ok bool) {
	if v == nil {
		return true
	}
	switch target := target.(type) {
	case *string:
		*target, ok = text(v)
	case *bool:
		*target, ok = v.(bool)
	case *int64:
		*target, ok = encoding.Integer(v)
	case *[]string:
		var list []any
		list, ok = v.([]any)
		for _, element := range list {
			s, isText := text(element)
			if !isText {
				return false
			}
			*target = append(*target, s)
		}
	}
	return ok
}

// A reportIndex has the position of each report in the request.
type reportIndex map[*triage.Report]int32

func (x reportIndex) reports(reports []*triage.Report) []any {
	list := make([]any, len(reports))
	for i, r := range reports {
		list[i] = x[r]
	}
	return list
}

func (x reportIndex) entries(entries []*triage.Entry) []any {
	list := make([]any, len(entries))
	for i, e := range entries {
		list[i] = encoding.Map{
			{Key: "members", Value: x.reports(e.Members)},
			{Key: "effects", Value: x.reports(e.Effects)},
			{Key: "folded", Value: x.entries(e.Folded)},
			{Key: "summaries", Value: x.summaries(e.Summaries())},
		}
	}
	return list
}

func (x reportIndex) summaries(summaries []triage.Summary) []any {
	list := make([]any, len(summaries))
	for i, s := range summaries {
		var examples []any
		for _, r := range s.Examples {
			examples = append(examples, []any{x[r], r.Name()})
		}
		list[i] = encoding.Map{{Key: "text", Value: s.Text}, {Key: "examples", Value: examples}}
	}
	return list
}
