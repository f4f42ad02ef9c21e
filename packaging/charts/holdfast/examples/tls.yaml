# Certificates that cert-manager makes and renews, one of them for each job. Clients may do only what they are granted.
tls:
  source: cert-manager
  clients: [wordcount, payments]
  dnsNames: [holdfast.example.com]
rest: true
console: true
access:
  restricted: true
  tokensSecret: holdfast-tokens # for people at the console, and for scripts
  certificateOptional: true
