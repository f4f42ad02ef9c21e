package grpctls

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/internal/bom"
)

// The variables that give a client its token.
const (
	TokenVariable     = "HOLDFAST_TOKEN"
	TokenFileVariable = "HOLDFAST_TOKEN_FILE"
)

// maxTokenBytes is the maximum size of a token. It is half of a node's limit for headers.
const maxTokenBytes = 32 << 10

// Token says where a client's token comes from. If Value and File are empty, the client has none.
type Token struct {
	Value, File string
	// ValueSetting and FileSetting name the settings that Value and File came from, for errors.
	ValueSetting, FileSetting string
}

// TokenFromEnvironment returns the token that a process's environment variables specify.
func TokenFromEnvironment(getenv func(string) string) Token {
	return Token{Value: getenv(TokenVariable), File: getenv(TokenFileVariable), ValueSetting: TokenVariable, FileSetting: TokenFileVariable}
}

// IsSet reports whether there is a token.
func (t Token) IsSet() bool { return t.Value != "" || t.File != "" }

// Environment returns the variables that make another process use the same token, regardless of that process's inherited variables
// and working directory.
func (t Token) Environment() []string {
	if !t.IsSet() {
		return nil
	}
	if abs, err := filepath.Abs(t.File); err == nil && t.File != "" {
		t.File = abs
	}
	return []string{TokenVariable + "=" + t.Value, TokenFileVariable + "=" + t.File}
}

// read returns the current token. Errors never contain the token.
func (t Token) read() (string, error) {
	text, setting := t.Value, t.ValueSetting
	if t.File != "" {
		content, err := os.ReadFile(t.File)
		if err != nil {
			return "", fmt.Errorf("%s: %w", t.FileSetting, err)
		}
		text, setting = bom.Decode(content), t.FileSetting+": "+t.File
	}
	text = strings.TrimPrefix(strings.TrimSpace(text), "Bearer ")
	if text == "" || len(text) > maxTokenBytes || strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", fmt.Errorf("%s has no token: expected one word of at most %d ASCII characters", setting, maxTokenBytes)
	}
	return text, nil
}

// Bearer presents a token. A nil Bearer presents no token.
type Bearer struct {
	token Token
	// `last` holds the previous token. It is used while the file cannot be read, because the file may be in the middle of being
	// replaced.
	last atomic.Pointer[string]
}

// Open reads the token for the first time. An error names the setting.
func (t Token) Open() (*Bearer, error) {
	if !t.IsSet() {
		return nil, nil
	}
	if t.Value != "" && t.File != "" {
		return nil, fmt.Errorf("both %s and %s are set; set only one of them", t.ValueSetting, t.FileSetting)
	}
	text, err := t.read()
	if err != nil {
		return nil, err
	}
	b := &Bearer{token: t}
	b.last.Store(&text)
	return b, nil
}

// For returns the dial option that presents the token to the given address. Calls fail rather than send the token in plaintext
// beyond this machine.
func (b *Bearer) For(address string) grpc.DialOption {
	if b == nil {
		return grpc.EmptyDialOption{}
	}
	return grpc.WithPerRPCCredentials(bearerTo{b, address})
}

type bearerTo struct {
	*Bearer
	address string
}

// RequireTransportSecurity implements credentials.PerRPCCredentials. It returns false, because loopback connections need no TLS.
func (bearerTo) RequireTransportSecurity() bool { return false }

// GetRequestMetadata implements credentials.PerRPCCredentials.
func (b bearerTo) GetRequestMetadata(ctx context.Context, _ ...string) (map[string]string, error) {
	call, _ := credentials.RequestInfoFromContext(ctx)
	if credentials.CheckSecurityLevel(call.AuthInfo, credentials.PrivacyAndIntegrity) != nil && !onThisMachine(b.address) {
		return nil, notSent(b.address)
	}
	if text, err := b.token.read(); err == nil {
		b.last.Store(&text)
	}
	return map[string]string{"authorization": "Bearer " + *b.last.Load()}, nil
}

func onThisMachine(address string) bool {
	host, _, err := net.SplitHostPort(address)
	return strings.HasPrefix(address, "unix:") || err == nil && (host == "localhost" || net.ParseIP(host).IsLoopback())
}

// notSent returns the error for a token that the client refused to send in plaintext. The error is permanent, like a node's
// refusal.
func notSent(address string) error {
	st := status.Newf(codes.Unauthenticated, "the token is not sent to %s, because the connection has no TLS and may leave this machine; set %s", address, CAVariable)
	if detailed, err := st.WithDetails(&errdetails.ErrorInfo{Reason: "UNAUTHENTICATED", Domain: "holdfast", Metadata: map[string]string{"outcome": "final"}}); err == nil {
		st = detailed
	}
	return st.Err()
}
