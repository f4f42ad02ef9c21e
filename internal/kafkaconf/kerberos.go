package kafkaconf

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/jcmturner/gokrb5/v8/client"
	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/credentials"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/krberror"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/kerberos"
)

// kerberosLogin holds the properties for GSSAPI. The other settings are in krb5.conf, as for all programs on the machine.
type kerberosLogin struct {
	service, principal string
	// keytab names a file or, if files cannot be read, holds the keytab itself.
	keytab string
}

// sasl returns the mechanism. Without a keytab, it uses the ticket cache that kinit has written.
func (l *kerberosLogin) sasl(readFile func(string) ([]byte, error)) (sasl.Mechanism, error) {
	conf, err := krb5Conf()
	if err != nil {
		return nil, err
	}
	if l.keytab == "" {
		if readFile == nil {
			return nil, errors.New("sasl.kerberos.keytab is missing; write ${file:PATH}")
		}
		return kerberos.Kerberos(func(context.Context) (kerberos.Auth, error) {
			c, err := fromCache(conf)
			return kerberos.Auth{Client: c, Service: l.service}, err
		}), nil
	}
	tab, err := readKeytab(l.keytab, readFile)
	if err != nil {
		return nil, err
	}
	name, realm, _ := strings.Cut(l.principal, "@")
	if realm == "" {
		realm = conf.LibDefaults.DefaultRealm
	}
	c := client.NewWithKeytab(name, realm, tab, conf, client.DisablePAFXFAST(true))
	return kerberos.Auth{Client: c, Service: l.service}.AsMechanismWithClose(), nil
}

// krb5Conf reads the Kerberos configuration from the standard location.
func krb5Conf() (*config.Config, error) {
	name := os.Getenv("KRB5_CONFIG")
	if name == "" {
		name = "/etc/krb5.conf"
	}
	conf, err := config.Load(name)
	var unsupported config.UnsupportedDirective
	if err != nil && !errors.As(err, &unsupported) {
		return nil, fmt.Errorf("the configuration of Kerberos (KRB5_CONFIG, or /etc/krb5.conf): %w", err)
	}
	return conf, nil
}

func fromCache(conf *config.Config) (*client.Client, error) {
	name := strings.TrimPrefix(os.Getenv("KRB5CCNAME"), "FILE:")
	if name == "" {
		name = fmt.Sprintf("/tmp/krb5cc_%d", os.Getuid())
	}
	cache, err := credentials.LoadCCache(name)
	if err != nil {
		return nil, fmt.Errorf("sasl.kerberos.keytab is not set, and no ticket from kinit was found (KRB5CCNAME): %w", err)
	}
	return client.NewFromCCache(cache, conf, client.DisablePAFXFAST(true))
}

// readKeytab reads the named file, or treats the value as the keytab itself, either raw or in base64.
func readKeytab(value string, readFile func(string) ([]byte, error)) (*keytab.Keytab, error) {
	raw := []byte(value)
	if readFile != nil {
		var err error
		if raw, err = readFile(strings.TrimPrefix(value, "FILE:")); err != nil {
			return nil, fmt.Errorf("sasl.kerberos.keytab: %w", err)
		}
	}
	if decoded, err := base64.StdEncoding.DecodeString(strings.TrimSpace(string(raw))); err == nil {
		raw = decoded
	}
	tab := keytab.New()
	if err := tab.Unmarshal(whole(raw)); err != nil {
		return nil, errors.New("sasl.kerberos.keytab is not a valid keytab")
	}
	return tab, nil
}

// `whole` restores the end of a keytab. A keytab's last number may look like a line ending, which is trimmed when the keytab is
// read as a text secret.
func whole(tab []byte) []byte {
	end := 2
	for end+4 <= len(tab) {
		size := int(int32(binary.BigEndian.Uint32(tab[end:])))
		end += 4 + max(size, -size)
	}
	switch end - len(tab) {
	case 1:
		return append(tab, '\n')
	case 2:
		return append(tab, '\r', '\n')
	}
	return tab
}

// refusedByKerberos reports whether `err` means that the KDC does not know the principal or the service, or that the KDC's answer
// is encrypted for another key. gokrb5 keeps only the text of such errors.
func refusedByKerberos(err error) bool {
	if err == nil {
		return false
	}
	text := err.Error()
	return strings.Contains(text, "[Root cause: "+krberror.KDCError+"]") || strings.Contains(text, "[Root cause: "+krberror.DecryptingError+"]")
}
