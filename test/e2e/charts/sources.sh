# shellcheck shell=bash
# It runs in a network namespace without a way out. gen check -online does not ask 127.0.0.1, so lo gets another address.
# shellcheck source=/dev/null
. "$ROOT/test/e2e/charts/machine.sh"
ip link set lo up
ip address add 10.0.0.1/32 dev lo

# registry PORT TLS AUTH: all registries have the same contents.
registry() {
  echo "{version: 0.1, storage: {filesystem: {rootdirectory: $HOME/store}}, http: {addr: '10.0.0.1:$1', $2}, $3}" >"$1.yaml"
  docker-registry serve "$1.yaml" &>"$1.log" &
}
openssl req -x509 -newkey rsa:2048 -nodes -keyout key -out ca.crt -days 900 -subj /CN=test -addext subjectAltName=IP:10.0.0.1 2>/dev/null
perl -e 'print "puller:", crypt("only-for-tests", q($2b$04$) . "." x 22)' >htpasswd
echo only-for-tests >puller.txt
tls='tls: {certificate: ca.crt, key: key}'
registry 5000
registry 443 "$tls" 'auth: {htpasswd: {realm: test, path: htpasswd}}'
registry 5002 "$tls" 'auth: {token: {realm: "https://10.0.0.1:8443/token", service: test, issuer: test, rootcertbundle: ca.crt}}'
mkdir -p www/to-registry other
python3 "$ROOT/test/e2e/charts/testdata/repository.py" &>8443.log &
python3 -m http.server -b 10.0.0.1 -d www 8000 &>8000.log &
for port in 443 5000 5002 8000 8443; do must timeout 100 bash -c "until : </dev/tcp/10.0.0.1/$port; do sleep 0.3; done" 2>/dev/null; done

chart web v1.2.3+b1
must helm package web -d www
sum=$(cat www/*.tgz | sha256sum | cut -c-64)
must helm repo index www
sed -i "s/digest: .*/digest: ${sum//?/a}/" www/index.yaml
sed 's|- web-.*tgz|- oci://10.0.0.1/charts/web:v1.2.3+b1|' www/index.yaml >www/to-registry/index.yaml
echo 'pushed: again' >web/values.yaml
must helm package web -d other
must helm push www/*.tgz oci://10.0.0.1:5000/charts --plain-http
must helm push other/*.tgz oci://10.0.0.1:5000/stale --plain-http

# pulls CHART REGISTRIES [LINE]
pulls() {
  echo "== $*"
  spec "charts: [{name: web, $1}]" "registries: {$2}" "${@:3}"
  must gen pin -write
  must grep -q "$sum" cluster.yaml
  render
  same 'the forecast of a chart without templates' "$(ADMIN=$HOME/no-cluster forecast)" ''
  must on_machine get_addon 0
  must cmp www/*.tgz out/nodes/cp1/files/etc/muster/manifests/addons/00.tgz
}
# online: the check has no complaint about the chart, until the spec has another digest.
online() {
  same 'gen check -online' "$(gen check -online 2>&1 | grep 'the chart [a-z]*://')" ''
  sed -i "s/$sum/${sum//?/a}/" cluster.yaml
  says "[0-9]: spec.charts.0.: the chart .* its SHA-256 is $sum" gen check -online
}

login='username: puller, password: {source: ./puller.txt}' version='version: v1.2.3+b1'
private="{ca: ./ca.crt, $login}"
pulls "chart: 'oci://10.0.0.1/charts/web', $version" "'10.0.0.1:443': $private"
online
pulls "chart: 'oci://10.0.0.1:5002/charts/web:v1.2.3_b1'" "'10.0.0.1:5002': $private"
pulls "chart: 'oci://10.0.0.1/charts/web', $version" "10.0.0.1: {insecure: true, $login}"
pulls "chart: 'oci://10.0.0.1:5000/charts/web', $version" "'10.0.0.1:5000': {insecure: true}"
pulls "repo: 'https://10.0.0.1:8443/', chart: web, version: 1.2.3" "'10.0.0.1:8443': $private"
online
pulls "repo: 'https://10.0.0.1:8443', chart: web, $version" "'10.0.0.1:8443': {insecure: true, $login}"
pulls "repo: 'https://10.0.0.1:8443/to-registry', chart: web, $version" "'10.0.0.1:8443': $private, 10.0.0.1: $private"

echo "== The publisher is down. The first mirror lacks the chart, and then has other bytes."
pulls "chart: 'oci://10.0.0.1:1/web', $version" \
  "'10.0.0.1:1': {mirrors: ['http://10.0.0.1:5000/empty', 'https://10.0.0.1/charts']}, 10.0.0.1: $private"
sed -i s/empty/stale/ cluster.yaml
render
must on_machine get_addon 0
must cmp www/*.tgz out/nodes/cp1/files/etc/muster/manifests/addons/00.tgz
says "warning: .* and not $sum" gen check -online
sed -i 's|1/charts|1/stale|' cluster.yaml
render
says "has the digest [0-9a-f]{64}, and the spec has $sum" on_machine get_addon 0
must test ! -e out/nodes/cp1/files/etc/muster/manifests/addons/00.tgz

# refused TEXT CHART REGISTRIES
refused() {
  spec "charts: [{name: web, $2}]" "registries: {$3}"
  says "$1" gen pin -write
}
refused 'private CA' "chart: 'oci://10.0.0.1/charts/web', $version"
refused 'wants a login' "chart: 'oci://10.0.0.1/charts/web', $version" '10.0.0.1: {ca: ./ca.crt}'
refused 'calls this version v1' "chart: 'oci://10.0.0.1/charts/web', version: 1.2.3+b1" "10.0.0.1: $private"
refused 'does not have this version' "repo: 'http://10.0.0.1:8000', chart: web, version: 9.0.0"

echo "== The tag is an OCI index."
manifests=http://10.0.0.1:5000/v2/indexed/web/manifests/v1.2.3_b1
oci=application/vnd.oci.image
# add_to_index FILE: pushes a chart, and points its tag to an index of all charts so far.
add_to_index() {
  must helm push "$1" oci://10.0.0.1:5000/indexed --plain-http
  must curl -fsS -H "Accept: $oci.manifest.v1+json" -o manifest.json "$manifests"
  printf '{"mediaType": "%s", "digest": "sha256:%.64s", "size": %d}\n' "$oci.manifest.v1+json" "$(sha256sum <manifest.json)" \
    "$(wc -c <manifest.json)" >>entries
  printf '{"schemaVersion": 2, "mediaType": "%s", "manifests": [%s]}' "$oci.index.v1+json" "$(paste -sd, entries)" >index.json
  must curl -fsS -X PUT -H "Content-Type: $oci.index.v1+json" --data-binary @index.json "$manifests"
}
indexed=("chart: 'oci://10.0.0.1:5000/indexed/web', $version" "'10.0.0.1:5000': {insecure: true}")
add_to_index www/*.tgz
[[ $HELM == helm3 ]] || pulls "${indexed[@]}" # Helm 3.19 cannot pull an index
add_to_index other/*.tgz
refused 'several charts under this tag' "${indexed[@]}"

echo "== The manual's commands fill the mirrors of an air-gapped site. 198.51.100.1 plays a publisher."
ip address add 198.51.100.1/32 dev lo
sed "s/10.0.0.1/198.51.100.1/" 5000.yaml >outside.yaml
docker-registry serve outside.yaml &>outside.log &
python3 -m http.server -b 198.51.100.1 -d www 8000 &>>8000.log &
for port in 5000 8000; do must timeout 100 bash -c "until : </dev/tcp/198.51.100.1/$port; do sleep 0.3; done" 2>/dev/null; done
spec 'airGapped: {mirror: "http://10.0.0.1:8000"}' 'packages: {preinstalled: true}' \
  'registries: {"*": {mirrors: ["http://10.0.0.1:5000/site"]}, "198.51.100.1:5000": {insecure: true}}' 'charts:' \
  "- {name: a, repo: 'http://198.51.100.1:8000', chart: web, version: 1.2.3}" \
  "- {name: b, chart: 'oci://198.51.100.1:5000/charts/web', $version}"
must gen pin -write
sed -n '/^gen list charts -mirror/,/^done/p' "$ROOT/docs/boot/air-gapped.md" |
  sed 's|https://mirror.example.com|http://10.0.0.1:8000|; s/helm pu../& --plain-http/' >copy.sh
TMPDIR=$HOME must bash -e copy.sh
ip address del 198.51.100.1/32 dev lo
render
for i in 0 1; do
  must on_machine get_addon $i
  must cmp www/*.tgz out/nodes/cp1/files/etc/muster/manifests/addons/0$i.tgz
done
if grep -q only-for-tests log; then wrong "the password is in the log"; fi

echo "== The production example passes gen golden -strict once it is pinned. A small chart on a mirror plays Flux."
chart flux2 2.18.3
must helm package flux2
must helm push flux2-*.tgz oci://10.0.0.1:5000/fluxcd-community/charts --plain-http
cp -r "$ROOT/examples/production" .
cd production || exit
git init --quiet
echo "  registries: {ghcr.io: {mirrors: ['http://10.0.0.1:5000']}}" >>cluster.yaml
must gen pin -write
must gen golden -strict
