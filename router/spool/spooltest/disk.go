package spooltest

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"

	"sluice/router/base/lock"
)

// File is spool.File.
type File = interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Size() (int64, error)
	Flush() error
}

// ErrFull is the error of a write for which the disk has no space.
var ErrFull = errors.New("no space left on the simulated disk")

const (
	sectorBytes = 512
	// defaultCapacity is so large that the spool's own limit decides.
	defaultCapacity = 1 << 40
)

// A Disk is a spool.Disk in memory. It is safe for concurrent use.
type Disk struct {
	mu       lock.Mutex[Disk] // guards the fields below, and all inodes
	capacity int64
	before   func(op string) error

	directories    map[string]bool
	locked         map[string]bool
	names, durable map[string]*inode
	renames        []rename // the changes of names that have not been flushed
}

// A rename moves an inode from one name to another. One of the names is empty for a creation or a removal.
type rename struct {
	from, to string
	node     *inode
}

type inode struct {
	data, durable []byte
	writes        []write // that have not been flushed
	badBytes      []int64 // the offsets that cannot be read
}

type write struct {
	at   int
	data []byte
}

// New returns an empty disk.
func New() *Disk {
	return &Disk{
		capacity: defaultCapacity, directories: make(map[string]bool), locked: make(map[string]bool),
		names: make(map[string]*inode), durable: make(map[string]*inode),
	}
}

// SetCapacity changes the size of the disk, as another program does that fills or frees it. 0 stands for plenty.
func (d *Disk) SetCapacity(bytes int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.capacity = cmp.Or(bytes, defaultCapacity)
}

// Before has f called before each "create", "read", "write", "flush", "rename" and "remove", without the lock of the disk. If f returns
// an error, the operation fails. A file whose flush fails keeps its unflushed bytes in the cache, and never gets them to the disk, as
// on Linux.
func (d *Disk) Before(f func(op string) error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.before = f
}

// begin takes the lock for an operation, and returns its injected failure.
func (d *Disk) begin(op string) (err error) {
	d.mu.Lock()
	if before := d.before; before != nil {
		d.mu.Unlock()
		err = before(op)
		d.mu.Lock()
	}
	return err
}

// PowerCut returns what a power cut would leave of the disk now. Each sector and each change of a name that has not been flushed may
// or may not have been written, and a sector may be torn.
func (d *Disk) PowerCut(rng *rand.Rand) *Disk {
	d.mu.Lock()
	defer d.mu.Unlock()
	percent := []int{0, 50, 90, 100}[rng.IntN(4)]
	survives := func() bool { return rng.IntN(100) < percent }
	names := maps.Clone(d.durable)
	for _, r := range d.renames {
		if rng.IntN(2) == 0 {
			r.apply(names)
		}
	}
	next := New()
	next.capacity, next.directories = d.capacity, maps.Clone(d.directories)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		data := bytes.Clone(names[name].durable)
		for _, w := range names[name].writes {
			for at, rest := w.at, w.data; len(rest) > 0; {
				n := min(len(rest), sectorBytes-at%sectorBytes)
				if survives() {
					data = put(data, at, rest[:n])
				} else if percent > 0 && rng.IntN(4) == 0 {
					data = put(data, at, rest[:rng.IntN(n)])
				}
				at, rest = at+n, rest[n:]
			}
		}
		next.names[name] = &inode{data: data, durable: bytes.Clone(data)}
	}
	next.durable = maps.Clone(next.names)
	return next
}

// Restore gives the disk the content of another, which must not be used afterwards.
func (d *Disk) Restore(from *Disk) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.directories, d.names, d.durable, d.renames = from.directories, from.names, from.durable, from.renames
}

func (r rename) apply(names map[string]*inode) {
	if names[r.from] == r.node {
		delete(names, r.from)
	}
	if r.to != "" {
		names[r.to] = r.node
	}
}

func put(data []byte, at int, b []byte) []byte {
	data = append(data, make([]byte, max(at+len(b)-len(data), 0))...)
	copy(data[at:], b)
	return data
}

// Files returns a copy of the content of each file, by path.
func (d *Disk) Files() map[string][]byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	files := make(map[string][]byte)
	for path, node := range d.names {
		files[path] = bytes.Clone(node.data)
	}
	return files
}

// SetFile durably creates a file, or replaces its content, also where it is open.
func (d *Disk) SetFile(path string, data []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.names[path] == nil {
		d.names[path] = new(inode)
	}
	*d.names[path] = inode{data: bytes.Clone(data), durable: bytes.Clone(data)}
	d.durable[path], d.directories[filepath.Dir(path)] = d.names[path], true
}

// SetUnreadable fails every read of a file that includes the byte at this offset.
func (d *Disk) SetUnreadable(path string, at int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.names[path].badBytes = append(d.names[path].badBytes, at)
}

func (d *Disk) used() (n int64) {
	for _, node := range d.names {
		n += int64(len(node.data))
	}
	return n
}

// MakeDirectory implements spool.Disk.
func (d *Disk) MakeDirectory(path string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.directories[path], d.directories[filepath.Dir(path)] = true, true
	return nil
}

// List implements spool.Disk.
func (d *Disk) List(dir string) (names []string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if dir = filepath.Clean(dir); !d.directories[dir] {
		return nil, fs.ErrNotExist
	}
	for _, path := range slices.AppendSeq(slices.Collect(maps.Keys(d.names)), maps.Keys(d.directories)) {
		if filepath.Dir(path) == dir && path != dir {
			names = append(names, filepath.Base(path))
		}
	}
	slices.Sort(names)
	return names, nil
}

// FlushDirectory implements spool.Disk. It flushes the names of all directories.
func (d *Disk) FlushDirectory(string) error {
	err := d.begin("flush")
	defer d.mu.Unlock()
	if err == nil {
		d.durable, d.renames = maps.Clone(d.names), nil
	}
	return err
}

// Lock implements spool.Disk.
func (d *Disk) Lock(path string) (unlock func(), err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.locked[path] {
		return nil, errors.New("the file is locked")
	}
	d.locked[path] = true
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.locked, path)
	}, nil
}

func (d *Disk) rename(r rename) {
	r.apply(d.names)
	d.renames = append(d.renames, r)
}

// Create implements spool.Disk.
func (d *Disk) Create(path string) (File, error) {
	err := d.begin("create")
	defer d.mu.Unlock()
	if err == nil && d.names[path] != nil {
		err = fs.ErrExist
	}
	if err != nil {
		return nil, err
	}
	d.rename(rename{to: path, node: new(inode)})
	return file{d, d.names[path]}, nil
}

// Open implements spool.Disk.
func (d *Disk) Open(path string) (File, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.names[path] == nil {
		return nil, fs.ErrNotExist
	}
	return file{d, d.names[path]}, nil
}

// Rename implements spool.Disk.
func (d *Disk) Rename(from, to string) error { return d.move("rename", from, to) }

// Remove implements spool.Disk.
func (d *Disk) Remove(path string) error { return d.move("remove", path, "") }

func (d *Disk) move(op, from, to string) error {
	err := d.begin(op)
	defer d.mu.Unlock()
	if err == nil && d.names[from] == nil {
		err = fs.ErrNotExist
	}
	if err == nil {
		d.rename(rename{from, to, d.names[from]})
	}
	return err
}

// Space implements spool.Disk.
func (d *Disk) Space(string) (free, total int64, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return max(d.capacity-d.used(), 0), d.capacity, nil
}

type file struct {
	disk *Disk
	*inode
}

func (f file) Close() error { return nil }

func (f file) Size() (int64, error) {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	return int64(len(f.data)), nil
}

func (f file) ReadAt(b []byte, at int64) (int, error) {
	err := f.disk.begin("read")
	defer f.disk.mu.Unlock()
	if err != nil {
		return 0, err
	}
	if slices.ContainsFunc(f.badBytes, func(bad int64) bool { return at <= bad && bad < at+int64(len(b)) }) {
		return 0, errors.New("the simulated disk has a bad sector")
	}
	return bytes.NewReader(f.data).ReadAt(b, at)
}

func (f file) WriteAt(b []byte, at int64) (int, error) {
	err := f.disk.begin("write")
	defer f.disk.mu.Unlock()
	if err != nil {
		return 0, err
	}
	size := int64(len(f.data))
	if limit := size + max(f.disk.capacity-f.disk.used(), 0); at+int64(len(b)) > limit {
		b, err = b[:max(limit-at, 0)], ErrFull
	}
	if len(b) > 0 {
		f.data, f.writes = put(f.data, int(at), b), append(f.writes, write{int(at), bytes.Clone(b)})
	}
	return len(b), err
}

func (f file) Flush() error {
	err := f.disk.begin("flush")
	defer f.disk.mu.Unlock()
	if err == nil {
		for _, w := range f.writes {
			f.durable = put(f.durable, w.at, w.data)
		}
	}
	f.writes = nil
	return err
}
