package management

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/access"
	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/management/trace"
	"sluice/router/control/policy"
)

// members is a map in the body of a request. A member of the wrong type counts as absent.
type members encoding.Map

func (m members) get(key string) any {
	for _, e := range m {
		if k, _ := text(e.Key); k == key {
			return e.Value
		}
	}
	return nil
}

func (m members) text(key string) string {
	s, _ := text(m.get(key))
	return s
}

// getTrace answers the three requests of GET-TRACE: a query, a question, and the answers of a round.
func (d *Desk) getTrace(q *request) (*reply, error) {
	m, err := q.bodyMap()
	if err != nil {
		return nil, err
	}
	var round trace.Round
	switch body := members(m); {
	case body.get("question") != nil:
		answer, err := trace.Reply(body.text("question"), d.router.Trace)
		if err != nil {
			return nil, badRequest("%v", err)
		}
		return value(statusOK, answer)
	case body.get("state") != nil:
		round, err = trace.Continue(body.text("state"), traceAnswers(body.get("answers")))
	default:
		round, err = d.beginTrace(body)
	}
	if err != nil {
		return nil, badRequest("%v", err)
	}
	return traceReply(round)
}

func traceReply(round trace.Round) (*reply, error) {
	if round.Result != nil {
		result, err := json.Marshal(round.Result)
		if err != nil {
			return nil, err
		}
		return value(statusOK, encoding.Map{{Key: "result", Value: string(result)}})
	}
	var questions []any
	for _, q := range round.Questions {
		questions = append(questions, encoding.Map{{Key: "router", Value: q.Router}, {Key: "edge", Value: q.Edge}, {Key: "question", Value: q.Text}})
	}
	return value(statusOK, encoding.Map{{Key: "state", Value: round.State}, {Key: "questions", Value: questions}})
}

func traceAnswers(v any) (answers []trace.Answer) {
	list, _ := v.([]any)
	for _, each := range list {
		m, _ := each.(encoding.Map)
		status, _ := encoding.Integer(members(m).get("status"))
		answers = append(answers, trace.Answer{Text: members(m).text("answer"), Failure: members(m).text("failure"), Status: int(status)})
	}
	return answers
}

func (d *Desk) beginTrace(body members) (trace.Round, error) {
	q := trace.Query{Address: body.text("address"), Anonymous: body.get("anonymous") == true, Limit: trace.DefaultLimit}
	if q.Address == "" || len(q.Address) > trace.MaxAddress {
		return trace.Round{}, fmt.Errorf("'address' must be a string of 1 to %d bytes", trace.MaxAddress)
	}
	if v := body.get("limit"); v != nil {
		n, _ := encoding.Integer(v)
		q.Limit = int(n)
		if n < 1 || n > trace.MaxLimit {
			return trace.Round{}, fmt.Errorf("'limit' must be an integer from 1 to %d", trace.MaxLimit)
		}
	}
	if v := body.get("message"); v != nil {
		q.Message, _ = v.([]byte)
		if _, err := messaging.DecodeMessage(q.Message); err != nil || len(q.Message) == 0 || len(q.Message) > trace.MaxMessage {
			return trace.Round{}, fmt.Errorf("'message' must be an encoded AMQP message of at most %d KiB", trace.MaxMessage>>10)
		}
	}
	sender, err := d.traceAccess(body, &q)
	if err != nil {
		return trace.Round{}, err
	}
	self := d.router.Self()
	root := &trace.Step{Kind: trace.Router, Name: self.ID}
	if self.Mode == config.EdgeMode {
		root.Kind = trace.EdgeRouter
	}
	if sender == nil && d.router.PolicyKeeper().Rules().Enabled() {
		root.Detail = "access rules not checked, since no user is given"
	}
	return trace.Begin(q, root, sender, d.router.Trace), nil
}

// traceAccess applies the policy to the sender, if the query names one. It shows no more than the vhost entities do.
func (d *Desk) traceAccess(body members, q *trace.Query) (*trace.Step, error) {
	caller := policy.Caller{User: body.text("user"), Vhost: body.text("vhost")}
	if caller.User == "" {
		return nil, nil
	}
	var err error
	if caller.Host, err = netip.ParseAddr(cmp.Or(body.text("host"), "127.0.0.1")); err != nil {
		return nil, fmt.Errorf("'host' must be an IP address, but is %q", brief(body.text("host")))
	}
	caller.Local = caller.Host.IsLoopback()
	caller.Groups = strings.FieldsFunc(body.text("groups"), func(r rune) bool { return r == ',' || r == ' ' })
	s := &trace.Step{Kind: trace.Access, Name: trace.Clip(caller.User), Detail: "allowed, since there is no vhost policy"}
	rules := d.router.PolicyKeeper().Rules()
	if !rules.Enabled() {
		return s, nil
	}
	var refusal string
	for _, entry := range rules.Entries(caller, d.router.Listeners()) {
		p, decision := rules.Admit(entry)
		if decision.Refused != "" {
			refusal = "may not connect: " + trace.Clip(decision.Refused)
		} else if refusal = senderRefusal(p, q); refusal == "" {
			s.Detail = "allowed by " + p.Rights.By
			return s, nil
		}
	}
	s.Detail = ""
	s.Set(trace.Refused, "%s", refusal)
	return s, nil
}

// senderRefusal says why p could not send the message of a query, or "". The query has the full name of the address.
func senderRefusal(p access.Principal, q *trace.Query) string {
	to := strings.TrimPrefix(q.Address, p.Tenant)
	target := &messaging.Target{Address: to}
	if q.Anonymous {
		target.Address = ""
	}
	v := p.Attach(&frames.Attach{Role: amqp.RoleSender, Target: messaging.TargetField{Target: target}}, func() int { return 0 })
	switch {
	case v.Err != nil && v.Err.Condition == amqp.CondResourceLimitExceeded:
		return v.Rule + " allows no senders (maxSenders)"
	case v.Err != nil && q.Anonymous:
		return v.Rule + " does not have allowAnonymousSender"
	case q.Anonymous:
		v = p.Decide(access.Send, to)
	}
	switch {
	case v.Err != nil:
		return "the address is not among the targets of " + v.Rule
	case address.Trim(v.Address) != address.Trim(q.Address):
		return fmt.Sprintf("the address is outside the user's tenant, for which the name means %q", trace.Clip(v.Address))
	}
	return ""
}
