# shellcheck shell=bash
# For the steps that pull container images.

# cri CALL IMAGE: calls the runtime's image service as the kubelet does, so that mirrors and logins work alike.
# It fails if the answer is empty. Not every machine has crictl, so curl sends the message of gRPC: five bytes with the
# length, and the name as field 1 of field 1 (api.proto of k8s.io/cri-api).
cri() {
  local inner=$((${#2} + (${#2} < 128 ? 2 : 3))) outer frame
  outer=$((inner + (inner < 128 ? 2 : 3)))
  printf -v frame '\\x%02x' 0 0 0 $((outer >> 8)) $((outer & 255))
  printf %b%s "$frame$(first_field "$inner")$(first_field "${#2}")" "$2" | cri_send "$1"
}

# cri_send CALL: the same with the message on standard input.
cri_send() {
  : >"$RUN/answer"
  curl -sS -m 3600 --noproxy '*' --http2-prior-knowledge --unix-socket "${CRI_SOCKET#unix://}" -H 'Content-Type: application/grpc' \
    -H 'TE: trailers' --data-binary @- -D "$RUN/headers" -o "$RUN/answer" "http://localhost/runtime.v1.ImageService/$1" &&
    (($(stat -c %s "$RUN/answer") > 5))
}
first_field() { if (($1 < 128)); then printf '\\x%02x' 10 "$1"; else printf '\\x%02x' 10 $(($1 & 127 | 128)) $(($1 >> 7)); fi; }

# cri_pull IMAGE: pulls an image, or prints why the runtime cannot.
cri_pull() {
  if cri PullImage "$1"; then return 0; fi
  sed -n 's/^grpc-message: //p' "$RUN/headers"
  return 1
}
