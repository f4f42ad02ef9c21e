// Package gateway contains the code that `make proto` generates from the protos and ../routes.yaml: the handlers that turn HTTP
// requests into calls, and the OpenAPI description of those handlers.
package gateway

import _ "embed" // for OpenAPI

// OpenAPI describes the handlers, in OpenAPI 2.0 as JSON.
//
//go:embed holdfast.swagger.json
var OpenAPI []byte
