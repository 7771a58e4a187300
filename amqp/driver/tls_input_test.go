package driver

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"sluice/buffers"
)

func TestTLSInputIsChargedAndDroppedInACrowd(t *testing.T) {
	p, pool := newTLSPair(t), new(buffers.Pool)
	if len(p.tls) != 1 {
		t.Fatal("this Go release keeps the input of a TLS connection elsewhere; adapt tlsInputs")
	}
	p.socket.holder = pool.NewHolder(buffers.Client, nil)
	random := rand.NewChaCha8([32]byte{})
	transfer := func(size int) {
		t.Helper()
		want := make([]byte, size)
		must(random.Read(want))
		must(p.client.Write(want))
		var got []byte
		for len(got) < size {
			must(0, p.read(&p.in, true))
			got = append(got, p.in.chunk.Bytes()[p.in.start:p.in.end]...)
			p.in.drop()
		}
		if !bytes.Equal(got, want) {
			t.Fatalf("%d bytes have changed on their way", size)
		}
	}
	const limit = 32 << 10 // has room for one connection, but not for a full record too
	for _, step := range []struct {
		size    int
		crowded bool
		full    bool
	}{{200, false, false}, {30_000, false, true}, {200, false, true}, {200, true, false}, {30_000, true, false}} {
		pool.SetLimit(0)
		if step.crowded {
			pool.SetLimit(limit)
		}
		for range 10 { // the client's records grow
			transfer(step.size)
		}
		pool.SetLimit(limit)
		if pool.Full() != step.full {
			t.Errorf("%+v: the buffer has %d bytes, of which %d are charged", step, p.tls[0].buffer.Cap(), p.tls[0].charged)
		}
	}
}
