package credential

import (
	"crypto/ecdsa"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
)

// LabelsHeader is the HTTP header in which a worker sends the labels from the spec that a kubelet is not allowed to
// set. The labels are signed like a grant, so a worker cannot choose them. They are separate from the grant, because
// released versions of the rendezvous reject unknown fields in a grant, but ignore this header. The worker has to send
// them, because running control planes know nothing about a worker that is added to the spec later.
const LabelsHeader = "Muster-Labels"

const labelsSigningContext = "muster labels v1\n"

// maxLabelsLength is the maximum size of LabelsHeader's value in bytes. The rendezvous accepts 8 KiB of headers in
// total, including the grant.
const maxLabelsLength = 6 << 10

// ErrInvalidLabels is returned by VerifyLabels if the labels were not signed for the request's grant.
var ErrInvalidLabels = errors.New("the labels are not those that gen has signed for this machine: use its document as gen wrote it")

type labelsPayload struct {
	Cluster string            `json:"cluster"`
	Serial  string            `json:"serial"` // the grant's serial number
	Labels  map[string]string `json:"labels"`
}

// SignLabels returns the value of LabelsHeader for a worker or a pool.
func SignLabels(ca *ecdsa.PrivateKey, id Identity, labels map[string]string) (string, error) {
	payload, err := json.Marshal(labelsPayload{id.Cluster, id.Serial, labels})
	if err != nil {
		return "", err
	}
	text, err := sign(ca, labelsSigningContext, payload)
	if len(text) > maxLabelsLength {
		err = fmt.Errorf("its %d labels that a kubelet may not set take %d bytes when signed, and the limit is %d: remove or shorten "+
			"some, and set them with kubectl label instead", len(labels), len(text), maxLabelsLength)
	}
	return text, err
}

// VerifyLabels verifies the value of LabelsHeader, and returns the labels. id is the identity from the verified grant
// of the same request.
func VerifyLabels(ca *x509.Certificate, id Identity, header string) (map[string]string, error) {
	payload, err := verify(ca, labelsSigningContext, header, maxLabelsLength)
	if err != nil {
		return nil, ErrInvalidLabels
	}
	var text labelsPayload
	if err := json.Unmarshal(payload, &text); err != nil || text.Cluster != id.Cluster || text.Serial != id.Serial {
		return nil, ErrInvalidLabels
	}
	return text.Labels, nil
}

// ParseUnverifiedLabels returns the labels in a worker's file of HTTP headers. It does not verify the signature, so
// use the result only in messages.
func ParseUnverifiedLabels(headers []byte) map[string]string {
	_, value, _ := strings.Cut(string(headers), LabelsHeader+": ")
	signed, _, _ := strings.Cut(value, ".")
	var text labelsPayload
	if payload, err := decodeGrantPart(signed); err != nil || json.Unmarshal(payload, &text) != nil {
		return nil
	}
	return text.Labels
}
