// Winprobe performs the test steps for which Wine has no command of its own.
//
//	winprobe status       prints the state, the two exit codes and the wait hint of the service "sluice"
//	winprobe paramchange  sends that request to the service
//	winprobe hold FILE    keeps FILE open, as an editor might, until standard input ends
package main

import (
	"fmt"
	"io"
	"log"
	"os"

	"golang.org/x/sys/windows"
)

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

func main() {
	if os.Args[1] == "hold" {
		f := must(os.Open(os.Args[2]))
		defer f.Close()
		fmt.Println("open")
		must(io.ReadAll(os.Stdin))
		return
	}
	manager := must(windows.OpenSCManager(nil, nil, windows.SC_MANAGER_CONNECT))
	service := must(windows.OpenService(manager, windows.StringToUTF16Ptr("sluice"), windows.SERVICE_ALL_ACCESS))
	var s windows.SERVICE_STATUS
	if os.Args[1] == "paramchange" {
		must(0, windows.ControlService(service, windows.SERVICE_CONTROL_PARAMCHANGE, &s))
		return
	}
	must(0, windows.QueryServiceStatus(service, &s))
	fmt.Println(s.CurrentState, s.Win32ExitCode, s.ServiceSpecificExitCode, s.WaitHint)
}
