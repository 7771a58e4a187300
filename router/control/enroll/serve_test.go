package enroll

import (
	"net"
	"testing"
	"testing/synctest"
)

func TestUnreadResponsesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &Member{granting: make(chan struct{}, 1), refusing: make(chan struct{}, 1)}
		large := make([]byte, maxSmallResponse+1)
		cases := []struct {
			sent    message
			refusal refusal
			size    int
		}{
			{message{Refusal: errRevoked, CRL: large}, errRevoked, len(large)},
			{message{Refusal: errRevoked, CRL: large}, errRevoked, 0},
			{message{CRL: large}, "", len(large)},
			{message{Document: large}, errBusy, 0},
			{message{CRL: large[1:]}, "", maxSmallResponse},
		}
		var readers []net.Conn
		for _, c := range cases {
			here, there := net.Pipe()
			go m.respond(there, c.sent)
			synctest.Wait()
			readers = append(readers, here)
		}
		for i, c := range cases {
			var got message
			if err := read(readers[i], &got, maxMessage, requestTimeout); err != nil || got.Refusal != c.refusal || len(got.CRL)+len(got.Document) != c.size {
				t.Errorf("response %d: %q with %d bytes, %v", i, got.Refusal, len(got.CRL)+len(got.Document), err)
			}
		}
	})
}
