//go:build race

package lockorder

import "runtime"

// hideSync makes the race detector ignore the goroutine's synchronization until showSync.
func hideSync() { runtime.RaceDisable() }

func showSync() { runtime.RaceEnable() }
