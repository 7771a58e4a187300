package links

import (
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
)

// A Role says whether a receiver gets the messages of an address that has a single active receiver.
type Role uint8

// The roles. A receiver at any other address has RoleNone.
const (
	RoleNone Role = iota
	RoleStandby
	RoleActive
)

func (r Role) String() string { return [...]string{"", "standby", "active"}[r] }

// propActive is the boolean flow property that RabbitMQ's clients know. Edge routers read it too.
const propActive = "rabbitmq:active"

func (r Role) encode(f *frames.Flow) {
	if r != RoleNone {
		addEncodedFlowProperty(f, propActive, encoding.AppendBool(nil, r == RoleActive))
	}
}

func decodeRole(d *encoding.Decoder) (Role, error) {
	active, err := d.Bool()
	if active {
		return RoleActive, err
	}
	return RoleStandby, err
}

// SetRole tells the receiver of a change of its role. It may be called under the lock of any address.
func (s *Sender) SetRole(r Role, by *transport.Conn) {
	s.mu.Lock()
	changed := s.role != r
	s.role = r
	s.mu.Unlock()
	if changed {
		s.post(by, postReport)
	}
}

func (s *Sender) currentRole() Role {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.role
}
