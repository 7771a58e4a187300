package main

import "time"

// The "commands" workloads send one message to each of many quiet addresses. That costs a server more than the forwarding:
// it sets up each address, and later notices that the address is quiet again. These workloads count both costs, and subtract
// the CPU time of the idle server.

// afterCommands is how long the CPU time is still counted after the last delivery. It is longer than a router remembers the
// credit of an address.
const afterCommands = 40 * time.Second

// A cpuSample is the CPU time that a deployment has used until a moment.
type cpuSample struct {
	at  time.Time
	cpu time.Duration
}

func (t *traffic) sampleCPU() cpuSample {
	cpu, _ := t.deployment.usage()
	return cpuSample{time.Now(), cpu}
}

// measureIdle waits for length, so that the servers can finish setting up the new receivers. It then measures their idle CPU
// use for the same time, and stores it in t.idleCores.
func (t *traffic) measureIdle(length time.Duration) error {
	sleep(t.ctx, length)
	begin := t.sampleCPU()
	sleep(t.ctx, length)
	end := t.sampleCPU()
	t.idleCores = ratio(float64(end.cpu-begin.cpu), float64(end.at.Sub(begin.at)))
	return t.err()
}

// sendCommands runs the single round of a "commands" workload, and records the CPU time used until its end.
func (t *traffic) sendCommands(r *result) error {
	o, err := t.round(0)
	r.rounds, t.delivered = []Outcome{o}, t.sampleCPU()
	return err
}

// sendToEach sends one message to each address.
func (t *traffic) sendToEach(p *producer) {
	for a := 0; a < t.addresses && t.err() == nil; a++ {
		p.awaitCredit()
		t.sendTo(p, a)
		if (a+1)%t.batch == 0 {
			p.flush()
		}
	}
	p.flush()
}

// addLaterCost waits, and adds the CPU time that the commands have caused since their delivery.
func (t *traffic) addLaterCost(o *Outcome, length time.Duration) error {
	sleep(t.ctx, length)
	end := t.sampleCPU()
	idle := time.Duration(t.idleCores * float64(end.at.Sub(t.delivered.at)))
	o.CPU += max(end.cpu-t.delivered.cpu-idle, 0)
	return t.err()
}
