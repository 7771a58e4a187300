package listen

import (
	"io"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"sluice/router/base/platform"
)

func TestPeerThatLeavesAHandshakeIsNoWarning(t *testing.T) {
	c, _ := net.Pipe()
	for cause, level := range map[error]string{
		io.EOF: "info",
		&net.OpError{Op: "read", Err: os.NewSyscallError("read", platform.ErrConnReset)}: "info",
		errPlain: "warn",
	} {
		var log strings.Builder
		(&Listener{Log: zerolog.New(&log)}).handshakeFailed(c, cause)
		if !strings.Contains(log.String(), `"level":"`+level) {
			t.Errorf("%v: want the level %s, got %s", cause, level, &log)
		}
	}
}
