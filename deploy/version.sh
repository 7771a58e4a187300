#!/bin/sh
# Prints the version of the git checkout in the current directory: 1.2.3 at the tag v1.2.3, and otherwise
# 1.2.3+TIME.COMMIT, which package managers order between that tag and the next. ".changed" marks uncommitted
# changes. cmd/sluice/version.go derives the same text from what the go command records.
set -eu

commit=$(git rev-parse HEAD)
changes=$(git status --porcelain)
highest_tag() { git -c versionsort.suffix=- tag --list 'v[0-9]*.[0-9]*.[0-9]*' --sort=-version:refname "$1" HEAD | head -n 1; }

exact=$(highest_tag --points-at)
if [ -n "$exact" ] && [ -z "$changes" ]; then
	echo "${exact#v}"
	exit
fi
tag=${exact:-$(highest_tag --merged)}
tag=${tag:-v0.0.0}
time=$(TZ=UTC0 git log -1 --no-show-signature --format=%cd --date=format-local:%Y%m%d%H%M%S)
printf '%s+%s.%.12s%s\n' "${tag#v}" "$time" "$commit" "${changes:+.changed}"
