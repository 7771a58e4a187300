package management

import (
	"slices"

	"sluice/amqp/encoding"
)

// reattach answers REATTACH, which is one step of "sluice manage reattach".
func (d *Desk) reattach(q *request) (*reply, error) {
	names, err := addressList(q.body)
	if err != nil {
		return nil, err
	}
	result := encoding.Map{}
	changed := true
	switch step, _ := text(q.property("step")); step {
	case "list":
		changed = false
		var pending, exchanges []string
		pending, exchanges, err = d.router.PendingAddresses(names)
		result = encoding.Map{{Key: "pending", Value: texts(pending)}, {Key: "exchanges", Value: texts(exchanges)}}
		if len(names) > 0 {
			result = append(result, encoding.MapEntry{Key: "jobs", Value: d.router.CountJobs(names)})
		}
	case "stop":
		var left []int64
		left, changed, err = d.router.StopAddresses(names)
		for i, n := range left {
			if n > 0 {
				result = append(result, encoding.MapEntry{Key: names[i], Value: n})
			}
		}
	case "switch":
		err = d.router.SwitchAddresses(names)
	case "resume":
		err = d.router.ResumeAddresses(names)
	default:
		return nil, badRequest("'step' must be list, stop, switch or resume; \"sluice manage reattach\" performs all of them")
	}
	if err != nil {
		return nil, &Status{statusInternalError, err.Error()}
	}
	r, err := value(statusOK, result)
	if err != nil {
		return nil, err
	}
	r.unchanged = !changed
	return r, nil
}

// addressList reads a body that is a list of addresses, and removes duplicates.
func addressList(body any) (names []string, err error) {
	list, ok := body.([]any)
	if !ok {
		return nil, badRequest("Body of request must be a list of addresses")
	}
	for _, v := range list {
		name, _ := text(v)
		if name == "" {
			return nil, badRequest("Each address must be a string that is not empty")
		}
		names = append(names, name)
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}
