# The same on every node; node.env has what differs. `man holdfast.yaml` lists all keys, and
# `holdfast config check /etc/holdfast/holdfast.yaml` reports errors.
#
# As it is, this is a cluster of one node for this machine alone. For more nodes, set the keys below
# before the first start: see /usr/share/doc/holdfast/guides/deployment.md.
data-dir: /var/lib/holdfast

#listen: 0.0.0.0:7070
#peer-listen: 0.0.0.0:7080
#initial-cluster: n1=n1.example.com:7080,n2=n2.example.com:7080,n3=n3.example.com:7080

#tls.client:
#  cert-file: /etc/holdfast/node.crt
#  key-file: /etc/holdfast/node.key
#  ca-file: /etc/holdfast/ca.crt
#tls.peer:
#  cert-file: /etc/holdfast/node.crt
#  key-file: /etc/holdfast/node.key
#  ca-file: /etc/holdfast/ca.crt

#metrics-listen: 127.0.0.1:9464
#storage.allowed-roots: s3://my-bucket/holdfast
