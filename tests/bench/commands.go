package main

import "time"

// One message to each of many quiet addresses costs a server more than forwarding it: the server sets the
// address up, and later notices that it is quiet again. These rows count both, less what the idle server uses.

// afterCommands is longer than a router remembers the credit of an address.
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

// measureIdle waits for the servers to finish with the new receivers, and then measures for as long again.
func (t *traffic) measureIdle(length time.Duration) error {
	sleep(t.ctx, length)
	begin := t.sampleCPU()
	sleep(t.ctx, length)
	end := t.sampleCPU()
	t.idleCores = ratio(float64(end.cpu-begin.cpu), float64(end.at.Sub(begin.at)))
	return t.err()
}

// sendCommands is the only round of the workload.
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
