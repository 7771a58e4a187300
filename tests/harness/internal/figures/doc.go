// Command figures lists the figures of a run of the load tests beside a baseline.
//
//	figures BASELINE RUN
//
// Each line of these files is a comment that begins with #, or four fields
// separated by tabs: test, figure, value and unit. Package rig writes them.
package main
