package enroll

import (
	"bytes"
	"context"
	"crypto/ecdh"
	"crypto/hpke"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"sluice/router/control/enroll/internal/overlay"
	"sluice/router/control/files"
)

// The sites that relay a move of the CA can neither read nor replace the CA's files. The new site offers a key for this one
// transfer, signed with its site key. The files are encrypted to the offered key with HPKE (RFC 9180), and signed by the CA.
const (
	kindOffer = "ca-offer"
	kindStage = "ca-stage"

	connectGrace = 5 * time.Second // for a site whose router has only just started
	moveAttempts = 3
	maxOffers    = 8 // several are kept, because a killed command's requests may overtake the next command's
)

// An offer is a site's key for one transfer.
type offer struct {
	Key         []byte `json:"key"`
	Certificate []byte `json:"certificate"`
	Signature   []byte `json:"signature"` // of the request's nonce and Key
}

var errRegistryChanged = errors.New("the CA was busy with other changes; try again")

// Move hands the CA to another interior site. Both routers must be running. It reports whether the new site has confirmed
// the move. If it has not, it takes over when it next connects to another site.
func (d Dir) Move(ctx context.Context, to string) (confirmed bool, err error) {
	for range moveAttempts {
		if err = d.moveOnce(ctx, to); !errors.Is(err, errRegistryChanged) && !errors.Is(err, overlay.ErrBusy) {
			break
		}
	}
	if err != nil {
		return false, err
	}
	return d.survey(ctx, surveyRequest{}).answers[to].HoldsCA, nil
}

// moveOnce makes one attempt to move the CA. It does not hold the directory's lock while it waits for the network, and
// returns errRegistryChanged if the CA's state has changed in that time.
func (d Dir) moveOnce(ctx context.Context, to string) error {
	var sent *authority
	var p parcel
	err := d.withAuthority(func(a *authority) error {
		sent = a
		if a.holder == to {
			return nil
		}
		p = a.pack()
		p.Made = a.crl.number().next()
		return a.canHold(to)
	})
	if _, l, _ := d.readTrust(); (l != nil && l.holder == to && !d.Has(registryFile)) || (err == nil && sent.holder == to) {
		return nil // the CA is at that site already
	}
	if err != nil {
		return err
	}
	if err := sent.stage(ctx, to, p); err != nil {
		return fmt.Errorf("the CA has not moved: %w", err)
	}
	return d.withAuthority(func(a *authority) error {
		if !bytes.Equal(a.crl.Raw, sent.crl.Raw) || !maps.EqualFunc(a.pack().Files, p.Files, bytes.Equal) {
			return errRegistryChanged
		}
		own := a.holder
		a.holder, a.term = to, a.term.next()
		if err := a.publish(); err != nil {
			return err
		}
		return d.settleCA(a.crl, own)
	})
}

func (a *authority) canHold(name string) error {
	switch r := a.find(name); {
	case r == nil || r.State != joined:
		return fmt.Errorf("no site %q has joined, or it has been revoked; see \"sluice mesh list\"", name)
	case r.Role != Interior:
		return fmt.Errorf("%q is not an interior site, and only those can hold the CA", name)
	case r.Address.Host == "":
		return fmt.Errorf("site %q has no address, at which others could join; choose a site that has one", name)
	}
	return nil
}

// stage leaves the CA's files at another site.
func (a *authority) stage(ctx context.Context, to string, p parcel) error {
	nonce := []byte(rand.Text())
	body, err := a.dir.askForOffer(ctx, to, nonce)
	if err != nil {
		return err
	}
	var o offer
	_ = json.Unmarshal(body, &o) // missing fields fail the checks below
	c, err := x509.ParseCertificate(o.Certificate)
	if err != nil || !bytes.Equal(keyDigest(c.PublicKey), a.find(to).key()) || signedByAny(kindOffer, append(nonce, o.Key...), o.Signature, c) != nil {
		return fmt.Errorf("the answer is not signed with the key of site %q", to)
	}
	key, err := hpke.DHKEM(ecdh.P256()).NewPublicKey(o.Key)
	if err != nil {
		return err
	}
	sealed, err := hpke.Seal(key, hpke.HKDFSHA256(), hpke.AES256GCM(), []byte(kindStage), encodeJSON(p))
	if err != nil {
		return err
	}
	signature, err := a.sign(kindStage, sealed)
	if err != nil {
		return err
	}
	_, err = a.dir.askSite(ctx, to, kindStage, append(append([]byte{byte(len(signature))}, signature...), sealed...))
	return err
}

func (d Dir) askForOffer(ctx context.Context, site string, nonce []byte) ([]byte, error) {
	for began := time.Now(); ; time.Sleep(requestPoll) {
		body, err := d.askSite(ctx, site, kindOffer, nonce)
		if !errors.Is(err, overlay.ErrNoAnswer) {
			return body, err
		}
		if time.Since(began) > connectGrace {
			return nil, fmt.Errorf("%w; check that its router runs and is connected, and try again", err)
		}
	}
}

func (d Dir) askSite(ctx context.Context, site, kind string, body []byte) ([]byte, error) {
	replies, err := d.Ask(ctx, overlay.Request{Kind: kind, To: site, Body: body})
	if err != nil {
		return nil, err
	}
	if err := replies[0].Err; err != nil {
		return nil, fmt.Errorf("site %q: %w", site, err)
	}
	return replies[0].Body, nil
}

func (m *Member) serveOffer(_ context.Context, r overlay.Request) ([]byte, error) {
	siteKey, err := m.dir.readKey(KeyFile)
	if err != nil {
		return nil, err
	}
	key, err := hpke.DHKEM(ecdh.P256()).GenerateKey()
	if err != nil {
		return nil, err
	}
	o := offer{Key: key.PublicKey().Bytes(), Certificate: m.cert.Load().Raw}
	if o.Signature, err = signWith(siteKey, kindOffer, append(bytes.Clone(r.Body), o.Key...)); err != nil {
		return nil, err
	}
	unlock, err := files.Lock(string(m.dir))
	if err != nil {
		return nil, err
	}
	defer unlock()
	keys := append(slices.Clone(*m.offered.Load()), key)
	m.offered.Store(new(keys[max(0, len(keys)-maxOffers):]))
	return json.Marshal(o)
}

// serveStage stores the CA's files in stagedFile. The body of the request is one byte with the length of a signature, the
// signature, and the encrypted parcel.
func (m *Member) serveStage(_ context.Context, r overlay.Request) ([]byte, error) {
	l, _ := m.current()
	if len(r.Body) == 0 || len(r.Body) <= int(r.Body[0]) {
		return nil, errSignature
	}
	signature := r.Body[1 : 1+int(r.Body[0])]
	sealed := r.Body[1+int(r.Body[0]):]
	if err := l.verify(kindStage, sealed, signature); err != nil {
		return nil, err
	}
	unlock, err := files.Lock(string(m.dir))
	if err != nil {
		return nil, err
	}
	defer unlock()
	data, err := m.unseal(sealed)
	if err != nil {
		return nil, err
	}
	var p parcel
	if err := json.Unmarshal(data, &p); err != nil {
		return nil, err
	}
	if p.abandonedBy(m.lead()) { // it would be deleted at once
		return nil, overlay.ErrBusy
	}
	return nil, m.dir.replace(stagedFile, data)
}

// unseal decrypts a parcel. It discards the offered key that fits, and all earlier keys, so that no older parcel can follow.
func (m *Member) unseal(sealed []byte) ([]byte, error) {
	keys := *m.offered.Load()
	for i, key := range keys {
		if data, err := hpke.Open(key, hpke.HKDFSHA256(), hpke.AES256GCM(), []byte(kindStage), sealed); err == nil {
			m.offered.Store(new(keys[i+1:]))
			return data, nil
		}
	}
	return nil, errors.New("its router has restarted; try again")
}
