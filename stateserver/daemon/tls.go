package daemon

import (
	"slices"

	"google.golang.org/grpc/credentials"

	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/grpctls"
	"github.com/holdfast-io/holdfast/internal/tlsfiles"
)

// clientCredentials reads the TLS files of the client port. It returns nil twice if that port does not use TLS.
func clientCredentials(cfg Config) (credentials.TransportCredentials, *tlsfiles.Source, error) {
	files := clientFiles(cfg.TLS)
	if files.Cert.Name == "" {
		return nil, nil, nil
	}
	src, err := tlsfiles.Open(files, nil, cfg.Logger.With("component", "clientport"))
	if err != nil {
		return nil, nil, err
	}
	return grpctls.NewServer(src, cfg.Logger.With("component", "clientport")), src, nil
}

// inUse returns the sources that are not nil.
func inUse(sources ...*tlsfiles.Source) []*tlsfiles.Source {
	return slices.DeleteFunc(sources, func(s *tlsfiles.Source) bool { return s == nil })
}

func clientFiles(t config.TLS) tlsfiles.Files {
	p := t.Client
	return tlsfiles.Files{
		Optional: t.ClientOptional,

		Cert: tlsfiles.File{Setting: "tls.client.cert-file", Name: p.CertFile},
		Key:  tlsfiles.File{Setting: "tls.client.key-file", Name: p.KeyFile},
		CA:   tlsfiles.File{Setting: "tls.client.ca-file", Name: p.CAFile},
	}
}

func peerFiles(p config.TLSPeer) tlsfiles.Files {
	return tlsfiles.Files{
		Cert: tlsfiles.File{Setting: "tls.peer.cert-file", Name: p.CertFile},
		Key:  tlsfiles.File{Setting: "tls.peer.key-file", Name: p.KeyFile},
		CA:   tlsfiles.File{Setting: "tls.peer.ca-file", Name: p.CAFile},
	}
}
