//go:build !race

package lockorder

func hideSync() {}

func showSync() {}
