#!/bin/bash
# usage: release.sh DIRECTORY VERSION COMMIT DATE SYSTEM/ARCHITECTURE ...
# Makes all files of a release, for `make release`. DATE is the commit's, in seconds: it is in the packages instead of today's, so
# that the same commit gives the same bytes.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
mkdir -p "$1"
out=$(cd "$1" && pwd) version=$2 commit=$3
export SOURCE_DATE_EPOCH=$4 VERSION=$version
shift 4

case $commit in
'') echo "warning: the commit is not known, and will not be in the binaries" >&2 ;;
*-dirty) echo "warning: files were changed since the commit ${commit%-dirty}" >&2 ;;
esac

umask 022
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
nfpm=$work/nfpm
GOBIN=$work go install github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.49.1

common=$work/common
make --no-print-directory build OUT="$work/pando" COMMIT="$commit"
packaging/common.sh "$common" "$work/pando" "$version"

rm -f "$out"/pando[_-]* "$out/SHA256SUMS"
for target in "$@"; do
	system=${target%/*}
	export ARCH=${target#*/}
	name=pando_${version}_${system}_$ARCH
	files=$work/$name
	cp -r "$common" "$files"
	[ "$system" = linux ] || rm "$files/pando.service" "$files/default"
	GOOS=$system GOARCH=$ARCH make --no-print-directory build OUT="$files/pando" COMMIT="$commit"
	go run ./packaging/inventory "$files/pando" "$version" "$out/$name.cdx.json" "$files/copyright"
	tar --create --format=gnu --sort=name --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX --mtime="@$SOURCE_DATE_EPOCH" \
		--directory "$work" "$name" | gzip --no-name --best >"$out/$name.tar.gz"
	[ "$system" = linux ] || continue

	# A service that was installed by hand has its program in /usr/local; a package's is elsewhere.
	sed -i 's|/usr/local/bin/pando|/usr/bin/pando|' "$files/pando.service"
	gzip --no-name --best "$files/pando.1"
	find "$files" -exec touch --date "@$SOURCE_DATE_EPOCH" {} +
	cp -r packaging "$files"
	(cd "$files" && for format in deb rpm; do "$nfpm" package --config packaging/nfpm.yaml --packager $format --target "$out"; done)
	rm -rf "$files"
done
cd "$out"
sha256sum pando[_-]* >"$work/sums"
mv "$work/sums" SHA256SUMS
cat SHA256SUMS
