package spool

import (
	"bytes"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/amqp/clock"
	"sluice/buffers"
	"sluice/router/spool/spooltest"
)

var (
	seeds  = flag.Int("spool.seeds", 12, "the number of seeds of TestPowerCuts")
	update = flag.Bool("update", false, "add the files of the present format to testdata, if it lacks them")
)

const (
	testDir = "spool"
	testKey = "M0jobs"
)

// message returns the bytes of the job with this number.
func message(n, size int) []byte {
	b := bytes.Repeat([]byte{byte(n)}, max(size, 8))
	binary.BigEndian.PutUint32(b, uint32(n))
	binary.BigEndian.PutUint32(b[4:], uint32(len(b)))
	return b
}

// A collector reads a journal, and checks that each job is intact.
type collector struct {
	t       testing.TB
	numbers []int
	places  map[int]place
	pasts   []past
	damaged int
}

func (c *collector) memory() *buffers.Holder { return nil }
func (c *collector) fits(int64) bool         { return true }
func (c *collector) lost(_ *segment, n int)  { c.damaged += n }

func (c *collector) take(p place, r *record, chunk *buffers.Chunk) bool {
	n := c.check(r, chunk)
	c.numbers, c.pasts, c.places[n] = append(c.numbers, n), append(c.pasts, r.past), p
	return true
}

func (c *collector) check(r *record, chunk *buffers.Chunk) (number int) {
	b := chunk.Bytes()[r.from:r.to]
	number = int(binary.BigEndian.Uint32(b))
	if !bytes.Equal(b, message(number, int(binary.BigEndian.Uint32(b[4:])))) {
		c.t.Fatalf("job %d is damaged", number)
	}
	return number
}

func (c *collector) readAll(j *journal, now int64) {
	var records []record
	for {
		if advanced, err := j.readOn(c, minRead, &records, now); !advanced || err != nil {
			return
		}
	}
}

// reopen loads a disk, and reads all its jobs.
func reopen(t testing.TB, disk Disk, limit int64) (*journal, *collector) {
	t.Helper()
	if err := disk.MakeDirectory(testDir); err != nil {
		t.Fatal(err)
	}
	d := newDirectory(disk, testDir, limit)
	journals, unreadable, err := d.load()
	if err != nil || len(unreadable) > 0 {
		t.Fatalf("the spool does not open: %v %v", err, unreadable)
	}
	j, c := journals[testKey], &collector{t: t, places: make(map[int]place)}
	if j == nil {
		j = d.newJournal(testKey)
	}
	c.readAll(j, 0)
	return j, c
}

// appendJobs stores jobs with consecutive numbers in one batch.
func appendJobs(j *journal, first int, p past, sizes ...int) (stored int, err error) {
	b, err := j.beginBatch(1, int64(sizes[0]+recordOverhead+len(p.topic)+8), clock.Now())
	if err != nil {
		return 0, err
	}
	for i, size := range sizes {
		m := message(first+i, size)
		if i > 0 && !b.fits(1, int64(len(m)+recordOverhead+len(p.topic))) {
			break
		}
		b.begin(&p, int64(len(m)))
		b.write(m)
		b.finish()
		stored++
	}
	if err := b.commit(); err != nil {
		return 0, err
	}
	return stored, nil
}

func appendDraft(j *journal, n, size int) error {
	m := message(n, size)
	d, err := j.beginDraft(past{}, m[:5], clock.Now())
	if err != nil {
		return err
	}
	for piece := range slices.Chunk(m[5:], 3000) {
		if err = d.add(piece); err != nil {
			break
		}
	}
	if err == nil {
		err = d.commit(clock.Now())
	}
	if err != nil {
		j.discard(d.to)
	}
	return err
}

// A trial uses a journal at random, on a disk that fails and fills up. Before each change of the disk it checks what a power cut would
// leave.
type trial struct {
	t    *testing.T
	rng  *rand.Rand
	disk *spooltest.Disk
	j    *journal
	read *collector

	now        int64
	next       int
	unfinished map[int]bool // the accepted jobs that have no final outcome
	failing    int          // percent of the operations
	cuts       int
}

const trialLimit = 1 << 20

func (x *trial) start(disk *spooltest.Disk) {
	x.disk = disk
	x.j, x.read = reopen(x.t, disk, trialLimit)
	disk.Before(func(op string) error {
		if op != "read" {
			x.check(disk.PowerCut(x.rng))
		}
		if x.rng.IntN(100) < x.failing {
			return errors.New("injected failure")
		}
		return nil
	})
}

func (x *trial) check(disk *spooltest.Disk) {
	x.cuts++
	_, c := reopen(x.t, disk, trialLimit)
	accepted := slices.DeleteFunc(c.numbers, func(n int) bool { return !x.unfinished[n] })
	if want := slices.Sorted(maps.Keys(x.unfinished)); !slices.Equal(accepted, want) || c.damaged > 0 {
		x.t.Fatalf("power cut %d leaves the jobs %v, and reports %d as damaged; want %v", x.cuts, accepted, c.damaged, want)
	}
}

func (x *trial) store() {
	sizes := make([]int, 1+x.rng.IntN(12))
	for i := range sizes {
		sizes[i] = []int{10, 300, 300, 5000, 20_000}[x.rng.IntN(5)]
	}
	stored := 0
	if x.rng.IntN(8) > 0 {
		stored, _ = appendJobs(x.j, x.next, past{topic: "t/a"}, sizes...)
	} else if appendDraft(x.j, x.next, 10_000) == nil {
		stored = 1
	}
	for i := range stored {
		x.unfinished[x.next+i] = true
	}
	x.next += len(sizes)
}

// work finishes most of the jobs that have been read, and reads the others again.
func (x *trial) work() {
	x.read.readAll(x.j, x.now)
	for _, n := range slices.Sorted(maps.Keys(x.read.places)) {
		p := x.read.places[n]
		if x.rng.IntN(6) > 0 {
			delete(x.unfinished, n)
			delete(x.read.places, n)
			x.j.finish(p.segment, int(p.index))
			continue
		}
		err := x.j.readAgain(x.read, p, func(r *record, chunk *buffers.Chunk) {
			if got := x.read.check(r, chunk); got != n {
				x.t.Fatalf("job %d is read again as job %d", n, got)
			}
		})
		if errors.Is(err, errDamaged) {
			x.t.Fatalf("job %d cannot be read again", n)
		}
	}
}

func (x *trial) step() {
	x.now += int64(x.rng.IntN(900)) * int64(time.Millisecond)
	switch n := x.rng.IntN(20); {
	case n < 11:
		x.store()
	case n < 15:
		x.work()
	case n < 17:
		x.failing = []int{0, 0, 5, 30}[x.rng.IntN(4)]
	case n < 19:
		x.disk.SetCapacity([]int64{0, 0, 60_000, 200_000}[x.rng.IntN(4)])
	default:
		x.start(x.disk.PowerCut(x.rng))
	}
	x.j.maintain(x.now, false)
	x.j.compactOne(x.now)
}

// No accepted job is lost, damaged or reordered, wherever the power is cut. A clean end repeats none, and returns all space.
func TestPowerCuts(t *testing.T) {
	for seed := range uint64(*seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			x := &trial{t: t, rng: rand.New(rand.NewPCG(seed, 0)), unfinished: make(map[int]bool)}
			x.start(spooltest.New())
			for range 50 {
				x.step()
			}
			x.failing = 0
			x.disk.SetCapacity(0)
			x.work()
			x.j.close(x.now)
			x.disk.Before(nil)
			j, c := reopen(t, x.disk.PowerCut(x.rng), trialLimit)
			for n := range x.read.places {
				c.numbers = slices.DeleteFunc(c.numbers, func(found int) bool { return found == n })
			}
			if repeated := slices.DeleteFunc(c.numbers, func(n int) bool { return !slices.Contains(x.read.numbers, n) }); len(repeated) > 0 {
				t.Errorf("a clean end repeats the jobs %v", repeated)
			}
			for _, p := range c.places {
				j.finish(p.segment, int(p.index))
			}
			j.close(x.now)
			if used, _ := j.room.usage(); used != 0 || len(j.segments) > 0 {
				t.Errorf("%d bytes in %d files remain", used, len(j.segments))
			}
		})
	}
}

// tenJobs returns a disk with one closed file that has the jobs 0 to 9, of 1,000 bytes each, and the path of that file.
func tenJobs(t testing.TB) (*spooltest.Disk, string) {
	disk := spooltest.New()
	j, _ := reopen(t, disk, DefaultLimit)
	if _, err := appendJobs(j, 0, past{}, slices.Repeat([]int{1000}, 10)...); err != nil {
		t.Fatal(err)
	}
	j.close(clock.Now())
	return disk, j.segments[0].path
}

func TestDamageCostsOnlyItsJobs(t *testing.T) {
	const size = 1000 + recordOverhead
	flip := func(at int) func([]byte) []byte {
		return func(b []byte) []byte {
			b[at] ^= 0x40
			return b
		}
	}
	for name, c := range map[string]struct {
		damage func([]byte) []byte
		lost   []int
	}{
		"a message":          {flip(firstAt + 3*size + 500), []int{3}},
		"a size":             {flip(firstAt + 3*size + 5), []int{3}},
		"the last salt":      {flip(firstAt + 9*size), []int{9}},
		"the first page":     {flip(100), nil},
		"the second page":    {flip(pageBytes + 100), nil},
		"the end is missing": {func(b []byte) []byte { return b[:firstAt+7*size+10] }, []int{7, 8, 9}},
	} {
		t.Run(name, func(t *testing.T) {
			disk, path := tenJobs(t)
			disk.SetFile(path, c.damage(disk.Files()[path]))
			j, read := reopen(t, disk, DefaultLimit)
			want := slices.DeleteFunc([]int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}, func(n int) bool { return slices.Contains(c.lost, n) })
			if !slices.Equal(read.numbers, want) || read.damaged != len(c.lost) {
				t.Errorf("got the jobs %v, and %d are reported; want %v", read.numbers, read.damaged, want)
			}
			for _, p := range read.places {
				j.finish(p.segment, int(p.index))
			}
			j.close(clock.Now())
			if _, kept := disk.Files()[path+damagedSuffix]; kept != (len(c.lost) > 0) {
				t.Errorf("the file is kept: %v", kept)
			}
		})
	}
}

// A file's bad sector does not make its other jobs count as damaged when the whole disk fails later.
func TestOutageAfterABadSector(t *testing.T) {
	disk, path := tenJobs(t)
	j, _ := reopen(t, disk, DefaultLimit)
	s, b := j.segments[0], make([]byte, 2*pageBytes)
	disk.SetUnreadable(path, firstAt)
	if err := s.open(); err != nil {
		t.Fatal(err)
	}
	if _, err := s.readAt(b, firstAt); err == nil {
		t.Error("a sector counts as bad at its first failure")
	}
	s.failure.since -= badSectorPatience
	if _, err := s.readAt(b, firstAt); err != nil || !bytes.Equal(b[pageBytes:], disk.Files()[path][firstAt+pageBytes:][:pageBytes]) {
		t.Errorf("the page behind a bad sector is not read: %v", err)
	}
	disk.Before(func(string) error { return errors.New("input/output error") })
	if _, err := s.readAt(b, firstAt+pageBytes); err == nil {
		t.Error("a disk that has failed as a whole is read as zeros")
	}
}

// A torn write of one page must leave the other intact.
func TestPagesAreWrittenInTurns(t *testing.T) {
	disk, path := tenJobs(t)
	j, read := reopen(t, disk, DefaultLimit)
	var written []int
	for n := range 4 {
		before := disk.Files()[path]
		j.finish(read.places[n].segment, n)
		j.maintain(clock.Now(), true)
		for slot, after := 0, disk.Files()[path]; slot < 2; slot++ {
			if !bytes.Equal(before[slot*pageBytes:][:pageBytes], after[slot*pageBytes:][:pageBytes]) {
				written = append(written, slot)
			}
		}
	}
	if !slices.Equal(written, []int{0, 1, 0, 1}) && !slices.Equal(written, []int{1, 0, 1, 0}) {
		t.Errorf("the pages are written in the order %v", written)
	}
}

func TestFailingJobsKeepNoSpaceOfOthers(t *testing.T) {
	disk := spooltest.New()
	j, read := reopen(t, disk, DefaultLimit)
	if _, err := appendJobs(j, 0, past{}, slices.Repeat([]int{10_000}, 20)...); err != nil {
		t.Fatal(err)
	}
	j.seal()
	read.readAll(j, 0)
	for n, p := range read.places {
		if n != 7 {
			j.finish(p.segment, int(p.index))
		}
	}
	if j.compactOne(int64(time.Second)) || !j.compactOne(int64(2*time.Second)) {
		t.Error("the file is not compacted two seconds after it was read")
	}
	if used, _ := j.room.usage(); used != 18_232 {
		t.Errorf("the file takes %d bytes", used)
	}
	if _, again := reopen(t, disk, DefaultLimit); !slices.Equal(again.numbers, []int{7}) || again.damaged > 0 {
		t.Errorf("the file has the jobs %v, and %d damaged ones", again.numbers, again.damaged)
	}
}

// The time for which a router was down counts towards a ttl only if the clock of the system was set, and has not gone back.
func TestDowntime(t *testing.T) {
	const written = int64(1000 * time.Hour)
	for name, c := range map[string]struct {
		date time.Time
		age  time.Duration
	}{
		"an hour ago":          {time.Now().Add(-time.Hour), time.Hour},
		"in 1970":              {time.UnixMilli(500), 0},
		"the clock has jumped": {time.Now().AddDate(57, 0, 0), 0},
	} {
		j := newDirectory(spooltest.New(), testDir, DefaultLimit).newJournal(testKey)
		j.adopt(&segment{page: page{written: written, wallMillis: c.date.UnixMilli()}})
		if age := time.Duration(clock.Now() + j.offset - written); (age - c.age).Abs() > time.Minute {
			t.Errorf("%s: the job is %v old, want %v", name, age, c.age)
		}
	}
}

// The files of each version of the format stay in testdata. They have a sealed file whose jobs 0 and 2 are finished, and one that was
// still being written.
func TestStoredFiles(t *testing.T) {
	stored := past{topic: "t/a", format: 7, tenantDepth: 1, moves: 2, arrived: 3e9, expires: 4e9}
	if dir := fmt.Sprint("testdata/version", formatVersion); *update && os.MkdirAll("testdata", 0o777) == nil && os.Mkdir(dir, 0o777) == nil {
		disk := spooltest.New()
		j, read := reopen(t, disk, DefaultLimit)
		_, _ = appendJobs(j, 0, stored, 10, 20, 30, 9000)
		read.readAll(j, 0)
		j.finish(read.places[0].segment, 0)
		j.finish(read.places[2].segment, 2)
		j.close(clock.Now())
		_, _ = appendJobs(j, 4, stored, 40, 9000)
		for path, data := range disk.Files() {
			if err := os.WriteFile(filepath.Join(dir, filepath.Base(path)), data, 0o666); err != nil {
				t.Fatal(err)
			}
		}
	}
	for version := 1; version <= formatVersion; version++ {
		paths, _ := filepath.Glob(fmt.Sprint("testdata/version", version, "/*"))
		disk := spooltest.New()
		for _, path := range paths {
			data, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			disk.SetFile(filepath.Join(testDir, filepath.Base(path)), data)
		}
		_, read := reopen(t, disk, DefaultLimit)
		if !slices.Equal(read.numbers, []int{1, 3, 4, 5}) || !slices.Equal(read.pasts, slices.Repeat([]past{stored}, 4)) || read.damaged > 0 {
			t.Errorf("version %d has the jobs %v with %+v, and %d damaged ones", version, read.numbers, read.pasts, read.damaged)
		}
	}
}

func TestNewerFormatIsRefused(t *testing.T) {
	disk, path := tenJobs(t)
	data := disk.Files()[path]
	data[10]++
	disk.SetFile(path, withChecksums(data))
	if _, _, err := newDirectory(disk, testDir, DefaultLimit).load(); !errors.Is(err, errNewerFormat) || !strings.Contains(err.Error(), path) {
		t.Errorf("got %v", err)
	}
	if !bytes.Equal(disk.Files()[path], data) {
		t.Error("the file has been changed")
	}
}

// withChecksums makes the checksums of a file's pages right.
func withChecksums(data []byte) []byte {
	for at := 0; at+pageBytes <= min(len(data), firstAt); at += pageBytes {
		le.PutUint32(data[at:], crc32.Checksum(data[at+4:at+pageBytes], castagnoli))
	}
	return data
}

// Whatever a file contains, reading it ends, and each of its jobs is either read or reported.
func FuzzFile(f *testing.F) {
	disk, path := tenJobs(f)
	intact := disk.Files()[path]
	f.Add(intact[:keyAt+len(testKey)], []byte{1}, intact[firstAt:firstAt+2200])
	f.Fuzz(func(t *testing.T, head, marks, records []byte) {
		data := make([]byte, firstAt, firstAt+len(records))
		copy(data[:marksAt], head)
		copy(data[marksAt:pageBytes], marks)
		disk := spooltest.New()
		disk.SetFile(path, append(withChecksums(data), records...))
		journals, _, _ := newDirectory(disk, testDir, DefaultLimit).load()
		for _, j := range journals {
			live, c := j.live, &counter{}
			var scratch []record
			for advanced := true; advanced; {
				advanced, _ = j.readOn(c, minRead, &scratch, 0)
			}
			if c.taken+c.damaged != live {
				t.Errorf("of %d jobs, %d are read and %d reported", live, c.taken, c.damaged)
			}
		}
	})
}

// A counter is a collector that takes any message.
type counter struct {
	collector
	taken int
}

func (c *counter) take(place, *record, *buffers.Chunk) bool {
	c.taken++
	return true
}
