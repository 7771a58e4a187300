package reports

import (
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/messaging"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/spool/spooltest"
	"sluice/tests/harness"
	"sluice/tests/harness/bubble"
	"sluice/tests/raw"
)

func TestMain(m *testing.M) {
	code := m.Run()
	harness.Cleanup()
	os.Exit(code)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wait(seconds time.Duration) {
	time.Sleep(seconds * time.Second)
	synctest.Wait()
}

// A rig is the interior router "office" with the edge router "depot", which has a disk and the message log.
type rig struct {
	*testing.T
	mesh          *bubble.Mesh
	office, depot *bubble.Router
	line          *bubble.Link
	cable         *bubble.Cable
}

// withRig runs f with routers that have the options o. Options.Configure applies only to the office.
func withRig(t *testing.T, o bubble.Options, f func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		o.LogLevels = logging.AtLeast(logging.Info)
		o.Limits.LogMessages = 1 << slices.Index(config.ComponentNames, "message-id")
		atOffice := o
		atOffice.Addresses, atOffice.Exchanges, atOffice.Bindings = slices.Clone(o.Addresses), nil, nil
		for i := range atOffice.Addresses {
			atOffice.Addresses[i].AcceptWhen = ""
		}
		o.Disk, o.Configure, o.Vhosts = spooltest.New(), nil, nil
		m := bubble.NewMesh(t, atOffice, "office")
		r := &rig{T: t, mesh: m, office: m.Router("office"), depot: m.AddEdge(o, "depot"), line: &bubble.Link{RTT: time.Millisecond}}
		m.SetLink(r.line)
		r.cable = r.depot.Join(r.office)
		wait(11)
		f(r)
	})
}

func (r *rig) session(at *bubble.Router, container string) *raw.Session {
	nc, err := at.DialConn(config.RoleNormal, 0)
	must(r, err)
	c, err := raw.Client(nc, raw.Options{Container: container, MaxFrame: 16384, Window: 2048})
	must(r, err)
	r.Cleanup(c.Abort)
	return c.MustSession()
}

// sender attaches a sender at the depot.
func (r *rig) sender(address string) *raw.Sender {
	out := r.session(r.depot, "scanner").MustSender(address, raw.SenderOptions{Name: "out"})
	wait(1)
	return out
}

// message returns a message with an ID. The function edit may be nil.
func message(id any, to string, size int, edit func(*messaging.Message)) []byte {
	m := raw.To(to)
	m.Properties.MessageID = id
	if edit != nil {
		edit(m)
	}
	return raw.Numbered(m, size, 0)
}

func shortLived(m *messaging.Message) { m.Header = &messaging.Header{TTL: 2000, HasTTL: true} }

var storedQueue = config.Address{Prefix: "q", WorkQueue: true, AcceptWhen: "stored"}
