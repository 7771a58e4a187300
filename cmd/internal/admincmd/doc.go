// Package admincmd has the commands that inspect and change running routers: stat, manage and reload.
package admincmd
