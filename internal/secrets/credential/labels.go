package credential

import (
	"crypto/ecdsa"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
)

// LabelsHeader is the HTTP header in which a worker sends the labels that the spec gives to it and that a kubelet may not set. They
// are signed like a grant, so a worker cannot choose them. They are no part of the grant, because released versions of the rendezvous
// refuse a grant with more in it, and ignore this header.
const LabelsHeader = "Muster-Labels"

const labelsSigningContext = "muster labels v1\n"

// maxLabelsLength is in bytes. The rendezvous takes headers of 8 KiB, with the grant.
const maxLabelsLength = 6 << 10

// ErrInvalidLabels is what VerifyLabels returns for a text that was not made for this grant.
var ErrInvalidLabels = errors.New("the labels are not those that gen has signed for this machine: use its document as gen wrote it")

type labelsPayload struct {
	Cluster string            `json:"cluster"`
	Serial  string            `json:"serial"` // of the grant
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

// VerifyLabels returns the labels in LabelsHeader. id is the identity that the grant of the same request proves.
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

// ParseUnverifiedLabels returns the labels that a worker's file of headers asks for. It does not check their signature, so it is for
// messages only.
func ParseUnverifiedLabels(headers []byte) map[string]string {
	_, value, _ := strings.Cut(string(headers), LabelsHeader+": ")
	signed, _, _ := strings.Cut(value, ".")
	var text labelsPayload
	if payload, err := decodeGrantPart(signed); err != nil || json.Unmarshal(payload, &text) != nil {
		return nil
	}
	return text.Labels
}
