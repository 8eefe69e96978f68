# shellcheck shell=bash
step "making the API server's certificate" "kubeadm needs the key of the CA in $CERTIFICATES_DIR"

# kubeadm keeps a certificate that exists, so it gets a folder without one. The API server reloads the pair by itself.
run_step() {
  local file
  mkdir "$JOB/pki"
  ln -s "$CERTIFICATES_DIR"/ca.{crt,key} "$JOB/pki"
  kubeadm init phase certs apiserver --config "$JOB/certificate.yaml"
  back_up "$CERTIFICATES_DIR"/apiserver.{key,crt}
  for file in apiserver.{key,crt}; do install_file "$JOB/pki/$file" "$CERTIFICATES_DIR/$file"; done
}
