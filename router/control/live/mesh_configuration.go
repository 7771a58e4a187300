package live

import "sluice/router/control/enroll"

func (st *State) documentStatus() (enroll.DocumentStatus, []enroll.LaggingSite) {
	if st.Documents == nil {
		return enroll.DocumentStatus{}, nil
	}
	return st.Documents()
}

func (st *State) meshConfigVersion() int64 {
	own, _ := st.documentStatus()
	return own.Version
}
