{{- if eq .Values.tls.source "generated" }}
{{- $name := include "holdfast.name" . }}
{{- $days := 3650 }}
{{- /* What is there stays, so that pods of before and after an upgrade know each other. */}}
{{- $ca := dict }}
{{- with lookup "v1" "Secret" .Release.Namespace (print $name "-ca") }}
{{- $ca = buildCustomCert (index .data "tls.crt") (index .data "tls.key") }}
{{- else }}
{{- $ca = genCAWithKey (print $name " authority") $days (genPrivateKey "ecdsa") }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "holdfast.metadata" (list . "-ca") | nindent 2 }}
type: kubernetes.io/tls
data:
  tls.crt: {{ b64enc $ca.Cert }}
  tls.key: {{ b64enc $ca.Key }}
{{- range $who, $names := include "holdfast.certificates" . | fromJson }}
{{- $sum := print $ca.Cert $names | sha256sum }}
{{- $there := lookup "v1" "Secret" $.Release.Namespace (printf "%s-%s-tls" $name $who) }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "holdfast.metadata" (list $ (printf "-%s-tls" $who)) | nindent 2 }}
  annotations:
    # Of the authority and the names: with others the certificate is issued again.
    holdfast.io/issued-for: {{ quote $sum }}
type: kubernetes.io/tls
data:
  ca.crt: {{ b64enc $ca.Cert }}
  {{- if eq $sum (dig "metadata" "annotations" "holdfast.io/issued-for" "" $there) }}
  tls.crt: {{ index $there.data "tls.crt" }}
  tls.key: {{ index $there.data "tls.key" }}
  {{- else }}
  {{- $new := genSignedCertWithKey $who nil $names $days $ca (genPrivateKey "ecdsa") }}
  tls.crt: {{ b64enc $new.Cert }}
  tls.key: {{ b64enc $new.Key }}
  {{- end }}
{{- end }}
{{- end }}
