# The gateway and its OpenAPI description, from the protos and the routes beside this file. scripts/proto.sh runs it.
version: v2
inputs:
  - directory: .
    paths:
      - proto/holdfast/v1/access.proto
      - proto/holdfast/v1/cluster.proto
      - proto/holdfast/v1/job.proto
      - proto/holdfast/v1/state.proto
plugins:
  - local: build/tools/protoc-gen-grpc-gateway
    out: stateserver/rest/gateway
    opt:
      - module=github.com/holdfast-io/holdfast/proto/holdfast/v1
      - standalone=true
      - omit_package_doc=true
      - grpc_api_configuration=stateserver/rest/routes.yaml
  - local: build/tools/protoc-gen-openapiv2
    out: stateserver/rest/gateway
    strategy: all
    opt:
      - grpc_api_configuration=stateserver/rest/routes.yaml
      - openapi_configuration=stateserver/rest/openapi.yaml
      - allow_merge=true
      - merge_file_name=holdfast
      - json_names_for_fields=false
      - openapi_naming_strategy=simple
      - omit_array_item_type_when_ref_sibling=true
