# "make lint" applies this to the files that are not in .ci/lint-exempt.txt.
version: "2"
run:
  relative-path-mode: wd
  allow-parallel-runners: true
linters:
  default: standard
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
