package enroll

// recoverRevocations makes a CA that was restored from a backup sign the entries that it has lost.
// Its next CRL would otherwise readmit those sites everywhere.
func (m *Member) recoverRevocations(l *crl) {
	if known, _ := m.current(); !m.holdsCA || known.missing(l) == nil {
		return
	}
	err := m.dir.withAuthority(func(a *authority) error {
		err := a.publish(a.crl.missing(l)...)
		if err == nil {
			m.adopt(a.crl)
		}
		return err
	})
	if err != nil {
		m.opts.Log.Error().Err(err).Msg("another site knows of revocations that the CA has lost and cannot store; revoke those sites again")
	}
}
