#!/bin/sh
# Prints the version of the source in the current directory. Its number is the release that cmd/sluice/version.go names,
# or a git tag such as v1.2.3 that is not older. Except at that tag, a git checkout adds +TIME.COMMIT, which package
# managers order before the next number, and ".changed" for uncommitted changes. cmd/sluice/version.go derives the same
# text from what the go command records.
set -eu

release=$(sed -n 's/^const release = "\(.*\)".*/\1/p' "$(dirname "$0")/../cmd/sluice/version.go")
if [ ! -e .git ] || ! commit=$(git rev-parse HEAD 2>/dev/null); then
	echo "$release"
	exit
fi
changes=$(git status --porcelain)

# highest_tag FILTER prints the tag without its v, or nothing if it is older than the release.
highest_tag() {
	tag=$(git -c versionsort.suffix=- tag --list 'v[0-9]*.[0-9]*.[0-9]*' --sort=-version:refname "$1" HEAD | sed -n '1s/^v//p')
	oldest=$(printf '%s\n' "$release" "${tag%%-*}" | LC_ALL=C sort -t . -k 1,1n -k 2,2n -k 3,3n | head -n 1)
	if [ "$oldest" = "$release" ]; then echo "$tag"; fi
}

exact=$(highest_tag --points-at)
if [ -n "$exact" ] && [ -z "$changes" ]; then
	echo "$exact"
	exit
fi
tag=${exact:-$(highest_tag --merged)}
time=$(TZ=UTC0 git log -1 --no-show-signature --format=%cd --date=format-local:%Y%m%d%H%M%S)
printf '%s+%s.%.12s%s\n' "${tag:-$release}" "$time" "$commit" "${changes:+.changed}"
