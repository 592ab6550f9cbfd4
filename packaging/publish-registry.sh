#!/bin/bash
# usage: IMAGE=HOST/PATH REGISTRY_USER=USER REGISTRY_PASSWORD=PASSWORD publish-registry.sh DIRECTORY VERSION [FLAG ...]
# Pushes the image for amd64 and arm64 as IMAGE:VERSION, and the chart as IMAGE/charts/pando:VERSION, for
# `make publish-registry`. Each FLAG goes to `buildah build`. DIRECTORY/DIGESTS then lists what was pushed,
# in the format of sha256sum.
set -euo pipefail
: "${IMAGE:?is the name of the image, without a tag}" "${REGISTRY_USER:?}" "${REGISTRY_PASSWORD:?}"
image=${IMAGE,,} # GitHub allows capitals in a name, and registries do not
out=$1 version=$2
shift 2
export BUILDAH_FORMAT=docker # the OCI format would drop the health check

work=$(mktemp -d)
list=localhost/pando-release:$$
trap 'rm -rf "$work"; buildah manifest rm "$list" >/dev/null 2>&1 || true' EXIT

# buildah and helm share one login, which ends with this script.
login=$work/login.json
buildah login --authfile "$login" --username "$REGISTRY_USER" --password-stdin "${image%%/*}" <<<"$REGISTRY_PASSWORD"

# Both are built before either is pushed. The published chart runs the published image by default.
cp -r packaging/helm/pando "$work/chart"
sed -i -e '/# Required: where you have pushed/d' -e "s|^  repository: \"\"$|  repository: $image|" "$work/chart/values.yaml"
helm package "$work/chart" --destination "$work"
for arch in amd64 arm64; do
	# The build runs on this machine's architecture, and so needs no emulator. Only the result gets the other label.
	buildah build --build-arg "GOARCH=$arch" --iidfile "$work/built" "$@" .
	container=$(buildah from --pull=never "$(<"$work/built")")
	buildah config --arch "$arch" "$container"
	buildah commit --rm --manifest "$list" "$container"
done

buildah manifest push --authfile "$login" --all --format v2s2 --digestfile "$work/digest" "$list" "docker://$image:$version"
helm push --registry-config "$login" "$work/pando-$version.tgz" "oci://$image/charts" 2>&1 | tee "$work/pushed"

image_digest=$(grep -oP '^sha256:\K\w+' "$work/digest")
chart_digest=$(grep -oP '^Digest: sha256:\K\w+' "$work/pushed")
mkdir -p "$out"
printf '%s  %s\n' "$image_digest" "$image" "$chart_digest" "$image/charts/pando" | tee "$out/DIGESTS"
