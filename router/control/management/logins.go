package management

// getLogins answers GET-LOGINS with a JSON text, from which "check --diff" predicts whom a reload disconnects.
func (d *Desk) getLogins(*request) (*reply, error) {
	r, ok := d.router.(interface{ LoginsJSON() ([]byte, error) })
	if !ok {
		return nil, notImplemented("this router does not report logins")
	}
	text, err := r.LoginsJSON()
	if err != nil {
		return nil, &Status{statusInternalError, err.Error()}
	}
	return value(statusOK, string(text))
}
