package kafkaconf

import "strings"

// javaLogins lists the login modules of sasl.jaas.config, each with the properties to use instead.
var javaLogins = []struct{ module, instead string }{
	{"PlainLoginModule", "sasl.mechanism = PLAIN, sasl.username and sasl.password"},
	{"ScramLoginModule", "sasl.mechanism = SCRAM-SHA-512 or SCRAM-SHA-256, sasl.username and sasl.password"},
	{"OAuthBearerLoginModule", "sasl.mechanism = OAUTHBEARER, sasl.oauthbearer.token.endpoint.url, sasl.oauthbearer.client.id, sasl.oauthbearer.client.secret and sasl.oauthbearer.scope"},
	{"IAMLoginModule", "sasl.mechanism = AWS_MSK_IAM, sasl.aws.access.key.id and sasl.aws.secret.access.key"},
	{"Krb5LoginModule", "sasl.mechanism = GSSAPI, sasl.kerberos.principal, sasl.kerberos.keytab and sasl.kerberos.service.name"},
}

// javaOnly returns advice for a property that only Java's clients have, and "" for any other property. The advice never contains
// the value.
func javaOnly(name, value string) string {
	switch name {
	case "sasl.jaas.config":
		for _, l := range javaLogins {
			if strings.Contains(value, l.module) {
				return "it belongs to the Java client; write " + l.instead
			}
		}
		return "it belongs to the Java client; write sasl.mechanism, sasl.username and sasl.password"
	case "sasl.login.callback.handler.class", "sasl.client.callback.handler.class", "sasl.login.class":
		return "it names a Java class; leave it out"
	}
	return ""
}
