package driver

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"io"
	"math/rand/v2"
	"net"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/buffers"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// A tlsPair is a layeredWire and its client, over TCP. The client's records are made here, because
// crypto/tls cannot request a key update.
type tlsPair struct {
	*layeredWire
	in     input
	client *tls.Conn
	secret []byte
	seq    byte
}

func newTLSPair(t *testing.T) *tlsPair {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	there, here := must(net.Dial("tcp", l.Addr().String())), Poll(must(l.Accept()))
	_ = l.Close()
	_ = there.SetDeadline(time.Now().Add(time.Minute))
	_ = here.SetDeadline(time.Now().Add(time.Minute))
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	cert := must(x509.CreateCertificate(rand.NewChaCha8([32]byte{}), &x509.Certificate{}, &x509.Certificate{}, key.Public(), key))
	s := WrapSocket(here).(*socket)
	server := tls.Server(s, &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{cert}, PrivateKey: key}}})
	var keys strings.Builder
	p := &tlsPair{client: tls.Client(there, &tls.Config{InsecureSkipVerify: true, KeyLogWriter: &keys})}
	var wg sync.WaitGroup
	wg.Go(func() { must(0, p.client.Handshake()) })
	must(0, server.Handshake())
	wg.Wait()
	p.secret = must(hex.DecodeString(regexp.MustCompile(`CLIENT_TRAFFIC_SECRET_0 \w+ (\w+)`).FindStringSubmatch(keys.String())[1]))
	chunks := buffers.Outstanding()
	p.layeredWire = newLayeredWire(server, s, nil, func() {})
	t.Cleanup(func() {
		_ = there.Close()
		p.close()
		if p.in.drop(); buffers.Outstanding() != chunks {
			t.Errorf("%d chunks are left", buffers.Outstanding()-chunks)
		}
	})
	if server.ConnectionState().CipherSuite != tls.TLS_AES_128_GCM_SHA256 {
		t.Skip("this CPU prefers another cipher")
	}
	return p
}

// expand is HKDF-Expand-Label of RFC 8446 §7.1.
func (p *tlsPair) expand(label string, n int) []byte {
	return must(hkdf.Expand(sha256.New, p.secret, string([]byte{0, byte(n), byte(6 + len(label))})+"tls13 "+label+"\x00", n))
}

// record encrypts a short content that ends in its type.
func (p *tlsPair) record(content string) []byte {
	nonce, header := p.expand("iv", 12), []byte{23, 3, 3, 0, byte(len(content) + 16)}
	nonce[11] ^= p.seq
	p.seq++
	return must(cipher.NewGCM(must(aes.NewCipher(p.expand("key", 16))))).Seal(bytes.Clone(header), nonce, []byte(content), header)
}

// updateKey requests a key update, and has the wire read that and a byte of data.
func (p *tlsPair) updateKey() error {
	b := p.record("\x18\x00\x00\x01\x01\x16")
	p.secret, p.seq = p.expand("traffic upd", 32), 0
	must(p.client.NetConn().Write(append(b, p.record("x\x17")...)))
	p.in.drop()
	return p.read(&p.in, true)
}

func TestKeyUpdatesDuringWrites(t *testing.T) {
	p := newTLSPair(t)
	want := make([]byte, 100_000)
	must(rand.NewChaCha8([32]byte{}).Read(want))
	const batches = 100
	var wg sync.WaitGroup
	defer wg.Wait()
	defer p.abort()
	wg.Go(func() {
		for range batches {
			if rest, err := p.tryWrite([][]byte{want[:30], want[30:70_000], want[70_000:]}); err == nil && rest != nil {
				_ = p.write(rest) // the client notices what is missing
			}
		}
	})
	got := make([]byte, len(want))
	for i := range batches {
		if i%8 == 0 { // crypto/tls accepts 16 replies in a row
			must(0, p.updateKey())
		}
		if _, err := io.ReadFull(p.client, got); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("batch %d is damaged: %v", i, err)
		}
	}
}

func TestUnreadKeyUpdatesAreBounded(t *testing.T) {
	p := newTLSPair(t)
	for range maxControl / 20 {
		if err := p.updateKey(); err == errControlFlood {
			return
		} else if err != nil || !p.buffered() {
			t.Fatalf("no reply is queued: %v", err)
		}
	}
	t.Error("the replies pile up")
}

func TestRecordsAreReadTogetherAndResumed(t *testing.T) {
	p := newTLSPair(t)
	b := bytes.Join([][]byte{p.record("a\x17"), p.record("b\x17"), p.record("c\x17"), p.record("d\x17")}, nil)
	size := len(b) / 4
	for i, part := range [][]byte{b[:2*size+3], b[2*size+3 : 3*size+9], b[3*size+9:]} {
		must(p.client.NetConn().Write(part))
		must(0, p.read(&p.in, true))
		if got, want := string(p.in.chunk.Bytes()[p.in.start:p.in.end]), "abcd"[:i+2]; got != want {
			t.Fatalf("read %q, want %q", got, want)
		}
	}
}

func TestAlertReachesThePeer(t *testing.T) {
	p := newTLSPair(t)
	p.seq++
	must(p.client.NetConn().Write(p.record("x\x17")))
	if err := p.read(&p.in, true); err == nil {
		t.Fatal("a record out of sequence was accepted")
	}
	p.close()
	if _, err := p.client.Read(make([]byte, 1)); err == nil || !strings.Contains(err.Error(), "remote error: tls: bad record MAC") {
		t.Error(err)
	}
}

type countingWire struct {
	wire
	writes, bytes int
}

func (w *countingWire) tryWrite(vec [][]byte) ([][]byte, error) {
	w.writes++
	w.bytes += len(bytes.Join(vec, nil))
	return nil, nil
}

func TestBatchIsOneWriteOfFullRecords(t *testing.T) {
	p := newTLSPair(t)
	below := &countingWire{wire: p.wire}
	p.wire = below
	var vec [][]byte
	for range 50 {
		vec = append(vec, make([]byte, 30), make([]byte, 4096))
	}
	must(p.tryWrite(vec))
	const recordOverhead = 22
	if n := (below.bytes - 50*(30+4096)) / recordOverhead; below.writes != 1 || n < 13 || n > 25 {
		t.Errorf("%d writes of %d records", below.writes, n)
	}
}

// A blockingWire always waits for input, as the wire of macOS and Windows does.
type blockingWire struct{ wire }

func (w blockingWire) read(in *input, _ bool) error { return w.wire.read(in, true) }

// A queued message pins its whole chunk. If each short read of a busy connection took a new chunk,
// the messages for a stalled receiver would occupy several times their size.
func TestShortReadsFillOneChunk(t *testing.T) {
	const size = 3000
	for _, c := range []struct {
		name       string
		limit      int64 // of the pool
		free       int   // bytes left in the pinned chunk
		wait, same bool
		want       int // bytes of the first read
	}{
		{name: "busy", free: 2 * size, same: true, want: size},
		{name: "end of the chunk", free: minFree, same: true, want: minFree},
		{name: "small quota", limit: 1 << 20, free: 2 * size, want: size},
		{name: "asked to wait", wait: true, free: 2 * size, want: size},
	} {
		t.Run(c.name, func(t *testing.T) {
			p, pool := newTLSPair(t), new(buffers.Pool)
			pool.SetLimit(c.limit)
			p.wire = blockingWire{p.wire}
			p.in = input{holder: pool.NewHolder(buffers.Client, nil), size: maxRead}
			p.in.move(maxRead)
			pinned := p.in.chunk
			pinned.Retain(1)
			defer pinned.Release(1)
			p.in.start, p.in.end = maxRead-c.free, maxRead-c.free

			var records []byte
			for range size / 200 {
				records = append(records, p.record(strings.Repeat("x", 200)+"\x17")...)
			}
			must(p.client.NetConn().Write(records))
			must(0, p.read(&p.in, c.wait))
			if got, same := p.in.end-p.in.start, p.in.chunk == pinned; got != c.want || same != c.same {
				t.Errorf("%d bytes, same chunk: %t; want %d, %t", got, same, c.want, c.same)
			}
			for p.in.end-p.in.start < size {
				must(0, p.read(&p.in, c.wait))
			}
		})
	}
}
