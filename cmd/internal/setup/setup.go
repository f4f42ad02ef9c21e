// Package setup writes the files that a cluster with TLS and permissions needs before its first start.
package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/authority"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/stateserver/access/tokens"
)

// Administrators is the group of the first user. The nodes' configuration grants this group the `administer` role.
const Administrators = "administrators"

// The names of the files in a cluster's directory.
const (
	// TLSDir is the directory with the certificate authorities and the files that the following constants name.
	TLSDir = "tls"
	// Client is the file name of the first user's certificate, without .crt and .key. TokenFile holds the same user's token.
	Client    = "client"
	TokenFile = "client.token"
	// TokensFile lists the tokens that nodes accept.
	TokensFile = "tokens.yaml"
)

// Begin fills dir, which must be new or empty, with the CAs and the credentials of the first administrator. It returns the CA of
// the nodes.
func Begin(dir, admin string) (*authority.Authority, error) {
	if entries, err := os.ReadDir(dir); len(entries) > 0 {
		return nil, exit.Errorf(exit.Refused, "%s is not empty, and an existing CA is never replaced; name another --dir, or start the cluster in it with `holdfast cluster start --dir %s`", dir, dir)
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	tls := filepath.Join(dir, TLSDir)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if err := os.Mkdir(tls, 0o700); err != nil { // of two concurrent calls, one fails here
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(dir, ".gitignore"), []byte("# Private keys are in here.\n*\n"), 0o644); err != nil {
		return nil, err
	}
	clients, err := authority.Create(tls, authority.OfClients)
	if err != nil {
		return nil, err
	}
	groups := []string{Administrators}
	expires, err := clients.IssueClient(filepath.Join(tls, Client), admin, groups, authority.Validity)
	if err != nil {
		return nil, err
	}
	token, err := AddToken(filepath.Join(tls, TokensFile), tokens.Entry{Name: admin, Groups: groups, Expires: expires})
	if err != nil {
		return nil, err
	}
	if err := authority.Replace(filepath.Join(tls, TokenFile), []byte(token+"\n"), 0o600); err != nil {
		return nil, err
	}
	return authority.Create(tls, authority.OfNodes)
}

// AddToken creates a token and adds its hash to a token file. The file need not exist yet.
func AddToken(file string, e tokens.Entry) (token string, err error) {
	token = tokens.New()
	e.SHA256, e.Expires = tokens.Hash(token), e.Expires.UTC().Truncate(time.Second)
	if err := e.Check(); err != nil {
		return "", exit.Errorf(exit.Usage, "%w", err)
	}
	return token, ChangeTokens(file, func(all []tokens.Entry) ([]tokens.Entry, error) { return append(all, e), nil })
}

// ReadTokens reads a token file. The error matches fs.ErrNotExist if the file does not exist.
func ReadTokens(file string) ([]tokens.Entry, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	all, err := tokens.Parse(content)
	if err != nil {
		return nil, exit.Errorf(exit.Usage, "%s: %w", file, err)
	}
	return all, nil
}

// ChangeTokens rewrites a token file under a lock, so that a concurrent change cannot bring a revoked token back.
func ChangeTokens(file string, change func([]tokens.Entry) ([]tokens.Entry, error)) error {
	dir, err := os.Open(filepath.Dir(file))
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX); err != nil {
		return fmt.Errorf("lock %s: %w", dir.Name(), err)
	}
	all, err := ReadTokens(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if all, err = change(all); err != nil {
		return err
	}
	content, err := tokens.Format(all)
	if err != nil {
		return err
	}
	return authority.Replace(file, content, 0o600)
}
