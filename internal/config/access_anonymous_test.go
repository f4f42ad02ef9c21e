package config

import (
	"strings"
	"testing"
)

func TestAccess_AnonymousCallersFromOtherMachinesMustBeAllowed(t *testing.T) {
	const (
		certificate = "tls.client.cert-file: c.crt\ntls.client.key-file: c.key\n"
		peers       = "tls.peer: {cert-file: p.crt, key-file: p.key, ca-file: ca.crt}\n"
		tokens      = "access.tokens.file: tokens.yaml\n"
		insecure    = "insecure-listen: true\n"
	)
	for text, refused := range map[string]string{
		certificate + "listen: 0.0.0.0:7070":                                "listen",
		certificate + "listen: ':7070'":                                     "listen",
		certificate + "listen: n1.example.com:7070":                         "listen",
		certificate + "rest-listen: '[::]:8081'":                            "rest-listen",
		certificate + "console-listen: 0.0.0.0:8080":                        "console-listen",
		certificate + insecure + "listen: 0.0.0.0:7070":                     "listen",
		peers + insecure + "listen: 0.0.0.0:7070":                           "listen",
		tokens + insecure + "peer-listen: 0.0.0.0:7080":                     "peer-listen",
		certificate + tokens + insecure + "peer-listen: 0.0.0.0:7080":       "peer-listen",
		certificate + "listen: 127.0.0.1:7070":                              "",
		certificate + tokens + "listen: 0.0.0.0:7070":                       "",
		certificate + "tls.client.ca-file: ca.crt\nlisten: 0.0.0.0:7070":    "",
		certificate + "access.allow-anonymous: true\nlisten: 0.0.0.0:7070":  "",
		certificate + insecure + "metrics-listen: 0.0.0.0:9464":             "",
		peers + "peer-listen: 0.0.0.0:7080":                                 "",
		insecure + "listen: 0.0.0.0:7070\npeer-listen: n1.example.com:7080": "",
	} {
		for _, reader := range []Reader{ForNode, ForCheck} {
			got := loadFor(t, reader, text)
			named := len(got) == 1 && strings.Contains(got[0], ": "+refused+": ") && strings.Contains(got[0], "access.allow-anonymous")
			if refused == "" && got != nil || refused != "" && !named {
				t.Errorf("%s\ngot %q, want a refusal of the key %q", text, got, refused)
			}
		}
	}
}
