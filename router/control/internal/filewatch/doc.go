// Package filewatch reloads certificates, CRLs and user databases when their files change.
//
// It polls by path. Unlike inotify, that also sees retargeted symbolic links, replaced parent
// directories, new mounts and writes from another NFS client.
package filewatch
