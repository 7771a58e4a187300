package listen

import (
	"errors"
	"fmt"

	"sluice/amqp"
	"sluice/amqp/encoding"
)

// maxRedirects is how many redirects in a row a connection follows.
const maxRedirects = 5

// Follow calls connect for the Place at, and then for each Place to which the peer redirects (§2.8.16), if the connector
// may follow redirects. It returns why the last connection ended. The layers are the same at every Place, so a connector
// with TLS verifies each host, and never connects without TLS.
func (c *Connector) Follow(at Place, connect func(Place) error) error {
	for hops := 0; ; hops++ {
		err := connect(at)
		var closed *amqp.Error
		if !errors.As(err, &closed) || closed.Condition != amqp.CondConnectionRedirect {
			return err
		}
		to, plain, ok := redirectTarget(closed.Info)
		secure := c.TLS != nil || c.TunnelTLS != nil
		switch {
		case !ok:
			return fmt.Errorf("%w; the redirect has no valid network-host and port, so correct it at the peer", err)
		case !c.FollowRedirects:
			return fmt.Errorf("%w; the peer redirects to %s, so set host and port to that, or set followRedirects: yes in the connector", err, to.Address)
		case secure && plain:
			return fmt.Errorf("%w; the peer redirects to %s without TLS, which a connector with TLS does not follow", err, to.Address)
		case !secure && to.Scheme == "amqps":
			return fmt.Errorf("%w; the peer redirects to %s with TLS, so set sslProfile in the connector", err, to.Address)
		case hops == maxRedirects:
			return fmt.Errorf("%w; that is more than %d redirects in a row, so check the peers for a loop", err, maxRedirects)
		}
		c.Log.Debug().Str("connector", c.Name).Str("address", at.Address).Str("next", to.Address).Msg("the peer redirects the connection")
		at = to
	}
}

// redirectTarget reads the info of a redirect. Plain says that it names a scheme without TLS.
func redirectTarget(info []byte) (to Place, plain, ok bool) {
	d := encoding.NewDecoder(info)
	v, _ := d.Any()
	m, _ := v.(encoding.Map)
	to, ok = placeOf(m)
	scheme, _ := m.Get("scheme")
	return to, scheme != nil && to.Scheme != "amqps", ok
}

// redirected notes where the connector's own connection goes, for Status.
func (c *Connector) redirected(to *Place) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.target = to
	if to != nil {
		c.status.State = "CONNECTING"
	}
}
