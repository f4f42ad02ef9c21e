package core

import (
	"os"
	"path/filepath"

	"github.com/spf13/pflag"

	"github.com/holdfast-io/holdfast/cmd/internal/contexts"
	"github.com/holdfast-io/holdfast/internal/grpctls"
	"github.com/holdfast-io/holdfast/internal/tlsfiles"
)

// TLSFlags configure TLS for calls to nodes. Flags override the context, which overrides the environment.
type TLSFlags struct {
	CA, Cert, Key, ServerName string
	Token                     TokenFlags
}

// TokenFlags give the token that identifies the caller to the nodes.
type TokenFlags struct{ Value, File string }

// `over` returns the token from the flags, or else from the context, or else from the environment.
func (f TokenFlags) over(c contexts.Context) grpctls.Token {
	switch {
	case f != TokenFlags{}:
		return grpctls.Token{Value: f.Value, File: f.File, ValueSetting: "--token", FileSetting: "--token-file"}
	case c.TokenFile != "":
		return grpctls.Token{File: c.TokenFile, FileSetting: "token-file of the context"}
	}
	return grpctls.TokenFromEnvironment(os.Getenv)
}

func (f *TLSFlags) register(flags *pflag.FlagSet) {
	flags.StringVar(&f.CA, "tls-ca-file", "", "PEM `file` with the CA certificates of the nodes; turns TLS on (default $"+grpctls.CAVariable+", else no TLS)")
	flags.StringVar(&f.Cert, "tls-cert-file", "", "PEM `file` with your certificate, for nodes that require one (default $"+grpctls.CertVariable+")")
	flags.StringVar(&f.Key, "tls-key-file", "", "PEM `file` with the private key of --tls-cert-file (default $"+grpctls.KeyVariable+")")
	flags.StringVar(&f.ServerName, "tls-server-name", "", "`name` in the certificates of the nodes, if it is not the host in the address (default $"+grpctls.ServerNameVariable+")")
	flags.StringVar(&f.Token.File, "token-file", "", "`file` with the token that identifies you to the nodes (default $"+grpctls.TokenFileVariable+")")
	flags.StringVar(&f.Token.Value, "token", "", "the `token` itself; other users of this machine can see it (default $"+grpctls.TokenVariable+")")
}

// forTarget returns the TLS settings for calls to a target. The environment is ignored for a local cluster, whose TLS setup is
// known.
func (f *TLSFlags) forTarget(t Target) grpctls.Settings {
	if t.Local != nil {
		return f.over(grpctls.Settings{}, t.TLS, " of the local cluster")
	}
	return f.Settings(t.TLS)
}

// Settings returns the TLS settings from the first source that has any: the flags, the context `c`, or the environment.
func (f *TLSFlags) Settings(c contexts.Context) grpctls.Settings {
	return f.over(grpctls.FromEnvironment(os.Getenv), c, " of the context")
}

func (f *TLSFlags) over(s grpctls.Settings, c contexts.Context, where string) grpctls.Settings {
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
	}{{&s.Files.CA, "--tls-ca-file", f.CA}, {&s.Files.Cert, "--tls-cert-file", f.Cert}, {&s.Files.Key, "--tls-key-file", f.Key}} {
		if o.name != "" {
			*o.to = tlsfiles.File{Setting: o.flag, Name: o.name}
		} else if *f != (TLSFlags{Token: f.Token}) && o.to.Name == "" {
			o.to.Setting = o.flag // errors name the flag that the user gave
		}
	}
	if f.ServerName != "" {
		s.ServerName, s.ServerNameSetting = f.ServerName, "--tls-server-name"
	}
	s.Token = f.Token.over(c)
	return s
}

// TLSEnvironment returns the variables that give operator processes the same TLS settings, in any working directory.
func TLSEnvironment(s grpctls.Settings) []string {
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

// ProgramTLS returns the TLS variables with which a program reaches the target. For a local cluster the result overrides any
// inherited TLS variables, because those belong to another cluster.
func (f *TLSFlags) ProgramTLS(t Target) []string {
	s := f.forTarget(t)
	if t.Local != nil {
		return append(s.Override(), s.Token.Environment()...)
	}
	return append(TLSEnvironment(s), s.Token.Environment()...)
}
