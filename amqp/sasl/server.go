package sasl

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"sluice/amqp"
	"sluice/amqp/frames"
)

// Names of mechanisms.
const (
	MechanismAnonymous = "ANONYMOUS"
	MechanismPlain     = "PLAIN"
	MechanismExternal  = "EXTERNAL"
)

// ServerMechanism is the server side of one mechanism. A Server that serves several exchanges at a time needs one value
// for each: a mechanism may keep state between Start and Next.
type ServerMechanism interface {
	Name() string
	// Start begins an exchange. has says whether there was an initial response; it may be empty.
	Start(initial []byte, has bool) Step
	// Next continues it with the response to the last challenge.
	Next(response []byte) Step
}

// A Step is what a mechanism says to a response of the client. Exactly one field is set.
type Step struct {
	Challenge []byte // an empty one is not nil
	Done      *Result
	Err       error // we failed, not the client: the outcome is sys, or sys-temp for ErrBusy
	// Pending finds out what the step is. It may take long: it may compare passwords, or ask others over the network. It
	// gives up when ctx is done. It may run beside anything but the methods of its Server.
	Pending func(ctx context.Context) Step
	// Offer are the mechanisms of a Server that had to find them out.
	Offer []ServerMechanism
}

// ErrBusy is the error of a step that would have been found out at another time.
var ErrBusy = errors.New("try again later")

// Result is how an exchange ended.
type Result struct {
	OK   bool
	User string // identity, when OK
	Code uint8  // of the outcome; frames.SASLCodeOK exactly when OK
	Data []byte // additional data of the outcome, nil when none
}

// Reply is what a Server answers: its mechanisms, a challenge, or an outcome with the result. With Pending it has no answer
// yet: what that returns goes to Server.Resume, which has.
type Reply struct {
	Pending    func(context.Context) Step
	Mechanisms *frames.SASLMechanisms
	Challenge  *frames.SASLChallenge
	Outcome    *frames.SASLOutcome
	Result     *Result // set together with Outcome
	Err        error   // for the log: what went wrong on our side, or which mechanism is not offered
}

// Done reports whether the exchange is over. Unless Result.OK the connection is to be closed after the outcome (§5.3.2).
func (r Reply) Done() bool { return r.Outcome != nil }

// Server is the server side of one exchange.
type Server struct {
	// Needs is what a client lacks to whom there is nothing to offer, for the log: "a client certificate". Empty if that is not known.
	Needs string

	find   func(context.Context) Step // nil if mechs are known from the beginning
	mechs  []ServerMechanism
	active ServerMechanism // set by HandleInit
	rounds int
	asking bool // the last reply was Pending
	done   bool
}

// NewServer returns a Server that offers the mechanisms in that order.
func NewServer(mechs ...ServerMechanism) *Server { return &Server{mechs: mechs} }

// NewServerOf returns a Server that asks somebody else which mechanisms it offers. Find returns an Offer.
func NewServerOf(find func(context.Context) Step) *Server { return &Server{find: find} }

// Begin returns what the client hears first.
func (s *Server) Begin() Reply {
	if s.find != nil {
		return s.reply(Step{Pending: s.find})
	}
	return s.reply(Step{Offer: s.mechs})
}

// Mechanisms returns what to advertise.
func (s *Server) Mechanisms() []amqp.Symbol {
	names := make([]amqp.Symbol, 0, len(s.mechs))
	for _, m := range s.mechs {
		names = append(names, amqp.Symbol(m.Name()))
	}
	return names
}

// Offers says which mechanisms are offered, for the log.
func (s *Server) Offers() string {
	switch {
	case s.find != nil && s.mechs == nil:
		return "check which ones the authentication service of the listener (authServicePlugin) offers"
	case len(s.mechs) == 0 && s.Needs != "":
		return "the login needs " + s.Needs
	case len(s.mechs) == 0:
		return "none of the saslMechanisms of the listener can be used on this connection; some need TLS or a client certificate"
	}
	names := make([]string, len(s.mechs))
	for i, m := range s.mechs {
		names[i] = m.Name()
	}
	return "the router offers " + strings.Join(names, ", ")
}

// Unanswered says why a client has not logged in that has chosen no mechanism.
func (s *Server) Unanswered() string {
	switch {
	case len(s.mechs) > 0 || s.find != nil:
		return "the client did not choose a login mechanism; " + s.Offers()
	case s.Needs != "":
		return "the client cannot log in without " + s.Needs
	}
	return "the client cannot log in, because " + s.Offers()
}

// maxRounds bounds the responses of one exchange. SCRAM needs two; a client that goes on is not authenticating.
const maxRounds = 8

// HandleInit answers sasl-init.
func (s *Server) HandleInit(f *frames.SASLInit) Reply {
	if s.done || s.asking || s.active != nil {
		return s.fail()
	}
	for _, m := range s.mechs {
		if m.Name() == string(f.Mechanism) {
			s.active = m
			return s.reply(m.Start(f.InitialResponse, f.InitialResponse != nil))
		}
	}
	// §5.3.3.2: "If the selected mechanism is not supported by the receiving peer, it MUST close the connection with the
	// authentication-failed close-code", which is the outcome auth.
	r := s.fail()
	r.Err = fmt.Errorf("the client chose the login mechanism %.64q; %s", string(f.Mechanism), s.Offers())
	return r
}

// HandleResponse answers sasl-response.
func (s *Server) HandleResponse(f *frames.SASLResponse) Reply {
	if s.done || s.asking || s.active == nil {
		return s.fail()
	}
	if s.rounds++; s.rounds > maxRounds {
		return s.fail()
	}
	return s.reply(s.active.Next(f.Response))
}

// Resume answers what the client sent before the last reply, which was Pending, with the step that this has returned.
func (s *Server) Resume(step Step) Reply {
	if s.done || !s.asking {
		return s.fail()
	}
	s.asking = false
	return s.reply(step)
}

func (s *Server) reply(step Step) Reply {
	switch {
	case step.Pending != nil:
		s.asking = true
		return Reply{Pending: step.Pending}
	case step.Err != nil:
		s.done = true
		code := frames.SASLCodeSys
		if errors.Is(step.Err, ErrBusy) {
			code = frames.SASLCodeSysTemp
		}
		return Reply{Outcome: &frames.SASLOutcome{Code: code}, Result: &Result{Code: code}, Err: step.Err}
	case step.Done != nil:
		s.done = true
		return Reply{Outcome: &frames.SASLOutcome{Code: step.Done.Code, AdditionalData: step.Done.Data}, Result: step.Done}
	case step.Challenge != nil:
		return Reply{Challenge: &frames.SASLChallenge{Challenge: step.Challenge}}
	}
	s.mechs = step.Offer
	return Reply{Mechanisms: &frames.SASLMechanisms{Mechanisms: s.Mechanisms()}}
}

func (s *Server) fail() Reply { return s.reply(Step{Done: authFailed()}) }

func authFailed() *Result { return &Result{Code: frames.SASLCodeAuth} }

func authOK(user string) *Result { return &Result{OK: true, User: user, Code: frames.SASLCodeOK} }
