// Package meshdir keeps management out of the directories of "sluice mesh", which hold private keys.
//
// A path is checked when management names it, and again whenever it is opened, because a symbolic link
// can be changed in between. Paths that only the configuration file names are not restricted.
//
// The state is process-wide, like the right to open the files.
package meshdir
