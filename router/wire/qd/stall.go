package qd

import "time"

// MaxStall is how long a silent connection between routers is kept if it has no idle timeout.
const MaxStall = time.Minute
