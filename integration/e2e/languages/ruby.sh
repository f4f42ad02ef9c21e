#!/usr/bin/env bash
# ruby.sh DIR - generates into DIR what clients/conformance/minimal.rb needs.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
dir=${1:?usage: ruby.sh DIR} packages=(ruby ruby-grpc ruby-grpc-tools)

there() { ruby -e 'require "grpc"' && command -v protoc && command -v grpc_ruby_plugin; } >/dev/null 2>&1
there || { echo "missing: Ruby with gRPC (apt-get install ${packages[*]})" >&2; exit 1; }
protoc -I proto/holdfast/simple/v1 --ruby_out="$dir" --grpc_out="$dir" --plugin=protoc-gen-grpc="$(command -v grpc_ruby_plugin)" simple.proto
