package config

import (
	"net"
	"net/url"
)

// Access says how a node authenticates its callers; see docs/guides/security.md. The access rules themselves are stored in the Raft log.
type Access struct {
	Administrators string `key:"access.administrators" group:"Access" derived:"only the rules say who administers" about:"Users who administer through this node whatever the rules say, comma-separated. A group is group:NAME. If it is set, only what is granted is allowed, also before the first rule."`
	TokensFile     string `key:"access.tokens.file" derived:"none" about:"File with the tokens that the node accepts. holdfast token create writes it. It is read again when it changes. If it is set, callers must present a token or a certificate."`
	AuditFile      string `key:"access.audit.file" derived:"the log of the node" own:"true" about:"File to which the node appends who changed what, as lines of JSON. Move it to rotate it."`
	AllowAnonymous bool   `key:"access.allow-anonymous" default:"false" about:"Allow ports that cannot authenticate their callers on addresses other than loopback. Anyone who reaches such a port can read and change all state."`
	OwnerOnly      bool   `key:"access.owner-only" default:"false" about:"Serve only the node's own user, and root. This applies to the ports that cannot authenticate their callers, but a metrics port with a fixed number stays open. --local and holdfast cluster start set it."`
	OIDC           OIDC
}

// OIDC is access.oidc.*.
type OIDC struct {
	Issuer       string `key:"access.oidc.issuer" derived:"none" about:"URL of the OpenID Connect issuer whose tokens the node accepts. It must be exactly what tokens have as iss. If it is set, callers must present a token or a certificate."`
	ClientID     string `key:"access.oidc.client-id" derived:"none" about:"Name of this cluster at the issuer. Tokens must have it as their audience."`
	ClientSecret string `key:"access.oidc.client-secret" derived:"a public client" secret:"true" about:"Secret of access.oidc.client-id, with which the console signs people in."`
	Scopes       string `key:"access.oidc.scopes" default:"openid,profile,email" about:"Scopes that the console asks the issuer for, comma-separated."`
	Audiences    string `key:"access.oidc.audiences" derived:"only access.oidc.client-id" about:"Further audiences that tokens may have, comma-separated."`
	UserClaim    string `key:"access.oidc.user-claim" derived:"email if the issuer has verified it, else sub" about:"Claim that names the user. Choose one that users cannot change themselves."`
	GroupsClaim  string `key:"access.oidc.groups-claim" default:"groups" about:"Claim with the groups of the user. One within another is written with a dot, as in realm_access.roles."`
	CAFile       string `key:"access.oidc.ca-file" derived:"the authorities of the system" about:"Authorities for the certificate of the issuer, in PEM."`
}

// SafeURL reports whether content from a URL is safe from tampering: the URL is https, or http on loopback.
func SafeURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return false
	}
	return u.Scheme == "https" || u.Scheme == "http" && (u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback())
}

func (n Node) accessConflicts() (out []Conflict) {
	const issuer, clientID = "access.oidc.issuer", "access.oidc.client-id"
	o := n.Access.OIDC
	switch {
	case o.Issuer != "" && !SafeURL(o.Issuer):
		out = append(out, Conflict{Key: issuer, Message: o.Issuer + " is not an https URL; anyone who can tamper with its responses could impersonate any user"})
	case o.Issuer != "" && o.ClientID == "":
		out = append(out, Conflict{Key: clientID, With: issuer, Needs: clientID, Message: clientID + " is not set, and " + issuer + " is: without it tokens for any other service would be accepted"})
	case o.Issuer == "" && o.ClientID != "":
		out = append(out, Conflict{Key: issuer, With: clientID, Needs: issuer, Message: issuer + " is not set, and " + clientID + " is"})
	}
	if n.TLS.ClientOptional && n.TLS.Client.CAFile == "" {
		out = append(out, Conflict{Key: "tls.client.certificate-optional", With: "tls.client.ca-file", Needs: "tls.client.ca-file", Message: "without tls.client.ca-file no client is asked for a certificate; remove one key or set the other"})
	}
	if n.Access.Administrators != "" && !n.AuthenticatesClients() && n.ListenSocket == "" {
		out = append(out, Conflict{Key: "access.administrators", With: "tls.client.ca-file", Needs: "tls.client.ca-file",
			Message: "this node has no way to authenticate callers: set tls.client.ca-file, access.tokens.file or access.oidc.issuer"})
	}
	return out
}

// AuthenticatesClients reports whether the client port, REST and the console refuse callers without credentials.
func (n Node) AuthenticatesClients() bool {
	return n.TLS.Client.CAFile != "" || n.Access.TokensFile != "" || n.Access.OIDC.Issuer != ""
}

// AuthenticatesPeers reports whether the peer port refuses callers without a node's certificate.
func (n Node) AuthenticatesPeers() bool { return n.TLS.Peer != TLSPeer{} }

// anonymousConflict returns the conflict of a port that other machines can reach, if the port admits anonymous callers and the
// configuration does not say so. On a node that protects nothing, insecure-listen says so. On any other node, that key may be set for the
// metrics alone.
func (n Node) anonymousConflict(key, address string) (out []Conflict) {
	protects := n.TLS.Client != TLSPort{} || n.AuthenticatesClients() || n.AuthenticatesPeers()
	if n.Access.AllowAnonymous || n.Access.OwnerOnly || !protects {
		return nil
	}
	authenticates, remedy := n.AuthenticatesClients(), "tls.client.ca-file, access.tokens.file or access.oidc.issuer"
	if key == "peer-listen" {
		authenticates, remedy = n.AuthenticatesPeers(), "tls.peer.cert-file, tls.peer.key-file and tls.peer.ca-file"
	}
	if authenticates {
		return nil
	}
	return []Conflict{{Key: key, Message: address + " is not a loopback address, and this port authenticates nobody: anyone who reaches it could read and " +
		"change state; set " + remedy + ", or set access.allow-anonymous if that is intended"}}
}
