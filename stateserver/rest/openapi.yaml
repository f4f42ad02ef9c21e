# What the OpenAPI description says beyond the protos.
openapiOptions:
  file:
    - file: holdfast/v1/access.proto
      option:
        info:
          title: Holdfast
          version: v1
          description: >-
            Jobs, state and nodes of a Holdfast cluster. Any node answers. Integers of 64 bits are strings, and bytes are
            base64. A stream is one JSON object on each line.
          license: {name: Apache-2.0}
        securityDefinitions:
          security:
            token: {type: TYPE_API_KEY, in: IN_HEADER, name: Authorization, description: "Bearer, a space, and the token."}
        security:
          - securityRequirement: {token: {}}
          - {}
  method:
    - method: holdfast.v1.JobService.Watch
      option: &stream {produces: [application/x-ndjson, application/json]}
    - method: holdfast.v1.StateService.ReadSnapshot
      option: *stream
    - method: holdfast.v1.StateService.VerifySnapshot
      option: *stream
    - method: holdfast.v1.ClusterService.SaveSnapshot
      option: *stream
