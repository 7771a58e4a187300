// Package spool keeps the jobs of the addresses with acceptWhen: stored on the router's disk.
//
//	client ─► Address.enqueue ─► Spool.Take ─► write, flush ─► accepted
//	                                               │
//	worker ◄─ Address ◄─ loopback link ◄─ read ◄───┘
//	   └─ outcome ────────────────────► mark, delete
//
// To its address, a stored queue is one more sender, which resends whatever has no final outcome. So retries, dead letters, groups and
// credit are those of any work queue. Only a window of the backlog is in memory. A stored job survives everything but the loss of its
// disk: it is accepted only after its flush, and is deleted only after its final outcome.
//
//	spool.go     the directory and its queues
//	queue.go     the goroutine of one address
//	intake.go    the jobs that wait for the disk; upload.go has those that are written as they arrive
//	feeder.go    the window of jobs that have been sent to the address; feeder_memory.go sizes it, and link.go has its connection
//	journal.go   the files of one address; append.go writes them, and reader.go reads them
//	segment.go   one file; format.go has its encoding, and bad_sectors.go reads past what a disk has lost
//	room.go      the shares of the disk
//	disk.go      the file system
//	status.go    the figures for operators; search.go looks for a job
//
// Everything about one queue belongs to its goroutine, except where a comment names a lock. No lock of the data plane is held while the
// disk is used.
//
// # Files
//
// A router uses the directory ID.spool, with its id escaped as in a URL's query, and locks the file "lock" in it. Each further file has
// jobs of one address, and is named HASH-NUMBER.jobs. HASH is the first 8 bytes of the SHA-256 of the address's key, NUMBER rises with
// each new file, and both have 16 hexadecimal digits. A file that ends in .new is unfinished, and is deleted at a start. One that ends in
// .damaged is kept for inspection, and is never read again.
//
// A file begins with two pages of 4,096 bytes, and continues with records. Integers are little-endian, and checksums are CRC-32C. Every
// version of the format keeps the first twelve bytes of a page, so that an older router can tell a newer file from a damaged one.
//
//	page, version 1                                     record
//	   0  u32  checksum of the rest of the page            0  u32  salt
//	   4       "sluice"                                    4  u32  size of the whole record
//	  10  u16  version                                     8  u32  message-format
//	  12  u32  salt, a random number                      12  u16  index in the file
//	  16  u32  number of records that are flushed         14  u8   tenant depth
//	  20  u64  offset of their end                        15  u8   how often the job has moved to another address
//	  28  i64  the queue's clock when the file began      16  u32  length of the topic
//	  36  i64  the queue's clock at this write            20  i64  the queue's clock at the job's arrival
//	  44  i64  Unix time of this write, in ms             28  i64  the queue's clock when it expires; 0 for never
//	  52  u16  flags: 1 sealed, 2 of a tenant             36       topic, if the job is for a subscription
//	  54  u16  length of the key                                   message
//	  56       key of the address                         -4  u32  checksum of the topic and message, and then of the head
//	1096       a bit for each finished record
//
// The queue's clock counts nanoseconds. It never jumps, and continues across restarts.
//
// Records are only appended. The pages are overwritten in turns, and a page is not touched until the other one has been flushed. So a torn
// write leaves one page intact, and recording progress needs no new space. The salt lets a reader find the next record behind a damaged
// one, whatever the messages contain. A start reads only the pages of a sealed file, to which nothing will be added. In any other file it
// also looks for records beyond those that the pages count. A gap among these is a write that was never accepted, and is no damage.
package spool
