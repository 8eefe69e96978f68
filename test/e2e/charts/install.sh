# shellcheck shell=bash
# templates/testdata/kubectl/server.sh runs this with a real API server. CHARTS is a file with a line for each chart: its
# name, namespace, folder and values. LOOK are commands that say what there is then.
export KUBECONFIG=$ADMIN HOME=$PWD
while read -r name namespace chart values; do
  helm upgrade "$name" "$chart" --install --namespace "$namespace" --create-namespace --timeout 60s \
    ${values:+--values "$values"} >&2 || exit
done <"$CHARTS"
eval "$LOOK"
