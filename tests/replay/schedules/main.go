package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
)

func main() {
	count := flag.Int("n", 20, "number of schedules")
	flag.Parse()
	if err := run(*count, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(count int, command []string) error {
	first, err := strconv.Atoi(os.Getenv("SEED"))
	if err != nil || count < 1 || len(command) == 0 {
		return errors.New("usage: SEED=NUMBER schedules [-n COUNT] BINARY [TEST FLAGS]")
	}
	tests, err := fakeTimeTests(os.DirFS("."))
	if err != nil {
		return err
	}
	args := slices.Concat([]string{"-test.run=^(" + strings.Join(tests, "|") + ")$"}, command[1:]) // the last -test.run counts

	var running sync.WaitGroup
	slots, failures := make(chan struct{}, runtime.NumCPU()), make([]error, count)
	for i := range count {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			seed := fmt.Sprint("SEED=", first+i)
			cmd := exec.Command(command[0], args...)
			cmd.Env = append(os.Environ(), seed)
			out, err := cmd.CombinedOutput()
			fmt.Printf("%s: %s", seed, out)
			if err != nil {
				failures[i] = fmt.Errorf("%s failed: %w", seed, err)
			}
		})
	}
	running.Wait()
	return errors.Join(failures...)
}
