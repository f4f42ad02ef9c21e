package kafkaconf

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"time"
)

// refuseRevoked makes connections check each broker's certificate against ssl.crl.location. As in librdkafka, a broker is rejected
// if that file has no revocation list from the broker's CA, or only an outdated one.
func (c *Connection) refuseRevoked(config *tls.Config) error {
	raw, err := c.ReadFile(c.revoked)
	if err != nil {
		return fmt.Errorf("ssl.crl.location: %w", err)
	}
	var lists []*x509.RevocationList
	for block, rest := pem.Decode(raw); block != nil; block, rest = pem.Decode(rest) {
		if list, err := x509.ParseRevocationList(block.Bytes); err == nil {
			lists = append(lists, list)
		}
	}
	if len(lists) == 0 {
		return errors.New("ssl.crl.location has no list of revoked certificates in PEM")
	}
	before := config.VerifyConnection
	config.VerifyConnection = func(state tls.ConnectionState) error {
		if before != nil {
			if err := before(state); err != nil {
				return err
			}
		}
		return lookUp(state.PeerCertificates[0], lists)
	}
	return nil
}

// lookUp returns nil if the revocation list of the certificate's CA does not contain the certificate.
func lookUp(cert *x509.Certificate, lists []*x509.RevocationList) error {
	err := fmt.Errorf("ssl.crl.location has no revocation list from %s, which issued the broker's certificate", cert.Issuer)
	for _, list := range lists {
		sameKey := len(list.AuthorityKeyId) == 0 || len(cert.AuthorityKeyId) == 0 || bytes.Equal(list.AuthorityKeyId, cert.AuthorityKeyId)
		if !sameKey || !bytes.Equal(list.RawIssuer, cert.RawIssuer) {
			continue
		}
		for _, revoked := range list.RevokedCertificateEntries {
			if revoked.SerialNumber.Cmp(cert.SerialNumber) == 0 {
				return fmt.Errorf("the broker's certificate was revoked by %s", cert.Issuer)
			}
		}
		if err != nil && time.Now().After(list.NextUpdate) { // the file may also contain a newer list
			err = fmt.Errorf("the revocation list from %s in ssl.crl.location expired on %s", cert.Issuer, list.NextUpdate.UTC().Format(time.RFC3339))
			continue
		}
		err = nil
	}
	return err
}
