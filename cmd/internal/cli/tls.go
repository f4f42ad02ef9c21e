package cli

import (
	"os"
	"path/filepath"

	"github.com/spf13/pflag"

	"github.com/holdfast-io/holdfast/cmd/internal/contexts"
	"github.com/holdfast-io/holdfast/internal/grpctls"
	"github.com/holdfast-io/holdfast/internal/tlsfiles"
)

// tlsFlags say how calls to nodes are secured. Each weighs more than what the
// context has, and that more than the environment.
type tlsFlags struct {
	ca, cert, key, serverName string
	token                     tokenFlags
}

// tokenFlags say by which token nodes know the caller.
type tokenFlags struct{ value, file string }

// over is the token of the flags, else of the context, else of the environment.
func (f tokenFlags) over(c contexts.Context) grpctls.Token {
	switch {
	case f != tokenFlags{}:
		return grpctls.Token{Value: f.value, File: f.file, ValueSetting: "--token", FileSetting: "--token-file"}
	case c.TokenFile != "":
		return grpctls.Token{File: c.TokenFile, FileSetting: "token-file of the context"}
	}
	return grpctls.TokenFromEnvironment(os.Getenv)
}

func (f *tlsFlags) register(flags *pflag.FlagSet) {
	flags.StringVar(&f.ca, "tls-ca-file", "", "PEM `file` with the authorities of the nodes; turns TLS on (default $"+grpctls.CAVariable+", else no TLS)")
	flags.StringVar(&f.cert, "tls-cert-file", "", "PEM `file` with the certificate for nodes that demand one (default $"+grpctls.CertVariable+")")
	flags.StringVar(&f.key, "tls-key-file", "", "PEM `file` with the private key of --tls-cert-file (default $"+grpctls.KeyVariable+")")
	flags.StringVar(&f.serverName, "tls-server-name", "", "`name` in the certificates of the nodes, if it is not the host in the address (default $"+grpctls.ServerNameVariable+")")
	flags.StringVar(&f.token.file, "token-file", "", "`file` with the token by which nodes know you (default $"+grpctls.TokenFileVariable+")")
	flags.StringVar(&f.token.value, "token", "", "the `token` itself; other users of this machine can see it (default $"+grpctls.TokenVariable+")")
}

// forTarget are the settings for calls to a target. The environment does not count for a
// local cluster, of which it is known whether it has TLS.
func (f *tlsFlags) forTarget(t target) grpctls.Settings {
	if t.local != nil {
		return f.over(grpctls.Settings{}, t.tls, " of the local cluster")
	}
	return f.settings(t.tls)
}

// settings are those of the flags, else of the context if that has TLS, else of
// the environment.
func (f *tlsFlags) settings(c contexts.Context) grpctls.Settings {
	return f.over(grpctls.FromEnvironment(os.Getenv), c, " of the context")
}

func (f *tlsFlags) over(s grpctls.Settings, c contexts.Context, where string) grpctls.Settings {
	if c.TLSCA != "" {
		file := func(field, name string) tlsfiles.File {
			return tlsfiles.File{Setting: field + where, Name: name}
		}
		s = grpctls.Settings{
			Files:      tlsfiles.Files{CA: file("tls-ca", c.TLSCA), Cert: file("tls-cert", c.TLSCert), Key: file("tls-key", c.TLSKey)},
			ServerName: c.TLSServerName, ServerNameSetting: "tls-server-name" + where,
		}
	}
	for _, o := range []struct {
		to         *tlsfiles.File
		flag, name string
	}{{&s.Files.CA, "--tls-ca-file", f.ca}, {&s.Files.Cert, "--tls-cert-file", f.cert}, {&s.Files.Key, "--tls-key-file", f.key}} {
		if o.name != "" {
			*o.to = tlsfiles.File{Setting: o.flag, Name: o.name}
		} else if *f != (tlsFlags{token: f.token}) && o.to.Name == "" {
			o.to.Setting = o.flag // who uses flags is told of flags
		}
	}
	if f.serverName != "" {
		s.ServerName, s.ServerNameSetting = f.serverName, "--tls-server-name"
	}
	s.Token = f.token.over(c)
	return s
}

// tlsEnvironment makes operator processes use the same settings, wherever they
// are when they read the files.
func tlsEnvironment(s grpctls.Settings) []string {
	if !s.On() {
		return nil
	}
	for _, f := range []*tlsfiles.File{&s.Files.CA, &s.Files.Cert, &s.Files.Key} {
		if abs, err := filepath.Abs(f.Name); err == nil && f.Name != "" {
			f.Name = abs
		}
	}
	return s.Environment()
}

// programTLS are the variables with which a program reaches the same target. Those of its
// environment are for another cluster where this one is local.
func (f *tlsFlags) programTLS(t target) []string {
	s := f.forTarget(t)
	if t.local != nil {
		return append(s.Override(), s.Token.Environment()...)
	}
	return append(tlsEnvironment(s), s.Token.Environment()...)
}
