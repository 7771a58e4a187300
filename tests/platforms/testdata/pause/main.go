// Pause holds the namespaces of a pod.
package main

import "time"

func main() { time.Sleep(24 * time.Hour) }
