// Package packages checks that "make packages" is reproducible, and sends the first message with the archive and the
// image, each alone in an empty root directory. tests/platforms installs the .deb and the .rpm.
package packages
