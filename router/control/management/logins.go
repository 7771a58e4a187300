package management

// getLogins answers GET-LOGINS with a JSON text, from which "check --diff" predicts whom a reload disconnects.
func (d *Desk) getLogins(*request) (*reply, error) {
	text, err := d.router.LoginsJSON()
	if err != nil {
		return nil, &Status{statusInternalError, err.Error()}
	}
	return value(statusOK, string(text))
}
