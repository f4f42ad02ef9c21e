package kafkaconf

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"
)

// keySetters returns librdkafka's properties for encrypted keys.
func (c *Connection) keySetters() map[string]Setter {
	return map[string]Setter{
		"ssl.key.password":      Text(&c.keyPassword),
		"ssl.keystore.location": Text(&c.store),
		"ssl.keystore.password": Text(&c.storePassword),
	}
}

// fromStore reads a certificate and its key from PKCS#12.
func (c *Connection) fromStore() (tls.Certificate, error) {
	raw, err := c.ReadFile(c.store)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("ssl.keystore.location: %w", err)
	}
	key, cert, chain, err := pkcs12.DecodeChain(raw, c.storePassword)
	if err != nil {
		return tls.Certificate{}, errors.New("ssl.keystore.location is not a PKCS#12 file with a certificate and its key, or ssl.keystore.password does not open it")
	}
	pair := tls.Certificate{PrivateKey: key, Certificate: [][]byte{cert.Raw}, Leaf: cert}
	for _, ca := range chain {
		pair.Certificate = append(pair.Certificate, ca.Raw)
	}
	return pair, nil
}

// `decrypted` returns the PEM text with its key decrypted. Other PEM blocks are left unchanged.
func decrypted(key []byte, password string) ([]byte, error) {
	var out []byte
	for rest := key; ; {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			return out, nil
		}
		wrong := errors.New("ssl.key.password does not open the key")
		switch {
		case block.Type == "ENCRYPTED PRIVATE KEY":
			k, err := pkcs8.ParsePKCS8PrivateKey(block.Bytes, []byte(password))
			if err != nil {
				return nil, wrong
			}
			der, err := x509.MarshalPKCS8PrivateKey(k)
			if err != nil {
				return nil, err
			}
			block = &pem.Block{Type: "PRIVATE KEY", Bytes: der}
		case block.Headers["DEK-Info"] != "": // of openssl before 1.0
			der, err := x509.DecryptPEMBlock(block, []byte(password)) //nolint:staticcheck // weak, and still in use
			if err != nil {
				return nil, wrong
			}
			block = &pem.Block{Type: block.Type, Bytes: der}
		}
		out = append(out, pem.EncodeToMemory(block)...)
	}
}

// ReadFiles reads a file, or all files in a directory, because librdkafka accepts both for certificates.
func ReadFiles(name string) ([]byte, error) {
	if info, err := os.Stat(name); err != nil || !info.IsDir() {
		return os.ReadFile(name)
	}
	files, err := filepath.Glob(filepath.Join(name, "*"))
	var all []byte
	for _, file := range files {
		if info, bad := os.Stat(file); bad != nil || info.IsDir() {
			continue
		}
		raw, bad := os.ReadFile(file)
		err = errors.Join(err, bad)
		all = append(append(all, raw...), '\n')
	}
	return all, err
}
