package rest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/grpc"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/intake"
	"github.com/holdfast-io/holdfast/stateserver/rest/gateway"
	"github.com/holdfast-io/holdfast/stateserver/rest/httpstatus"
)

const (
	descriptionPath = "/api/openapi.json"
	// operationsPath is the path prefix of operations. The operation ID that follows the prefix contains a slash.
	operationsPath = "/api/v1/operations/"
)

// ownAPI serves the routes in routes.yaml.
type ownAPI struct{ mux *runtime.ServeMux }

func newAPI(conn grpc.ClientConnInterface) (*ownAPI, error) {
	noHeader := func(string) (string, bool) { return "", false }
	a := &ownAPI{}
	a.mux = runtime.NewServeMux(
		runtime.WithMarshalerOption(runtime.MIMEWildcard, newCodec()),
		runtime.WithUnescapingMode(runtime.UnescapingModeAllExceptReserved),
		runtime.WithDisablePathLengthFallback(), runtime.WithDisableHTTPMethodOverride(),
		runtime.WithIncomingHeaderMatcher(noHeader), runtime.WithOutgoingHeaderMatcher(noHeader), runtime.WithOutgoingTrailerMatcher(noHeader),
		runtime.WithErrorHandler(func(_ context.Context, _ *runtime.ServeMux, _ runtime.Marshaler, w http.ResponseWriter, r *http.Request, err error) {
			if body, ok := r.Body.(*intake.Body); ok && body.Refusal() != nil { // the gateway keeps only the text of a decoder's error
				err = body.Refusal()
			}
			writeError(w, err)
		}),
		runtime.WithRoutingErrorHandler(func(_ context.Context, _ *runtime.ServeMux, _ runtime.Marshaler, w http.ResponseWriter, r *http.Request, code int) {
			a.Refuse(w, code, fmt.Sprintf("there is no %s %s; %s lists the routes", r.Method, failure.Cut(r.URL.Path, failure.MaxShownBytes), descriptionPath))
		}),
	)
	ctx, conn := context.Background(), checkedConn{conn}
	return a, errors.Join(
		gateway.RegisterJobServiceHandlerClient(ctx, a.mux, holdfastv1.NewJobServiceClient(conn)),
		gateway.RegisterStateServiceHandlerClient(ctx, a.mux, holdfastv1.NewStateServiceClient(conn)),
		gateway.RegisterClusterServiceHandlerClient(ctx, a.mux, holdfastv1.NewClusterServiceClient(conn)),
		gateway.RegisterAccessServiceHandlerClient(ctx, a.mux, holdfastv1.NewAccessServiceClient(conn)),
		a.mux.HandlePath(http.MethodGet, descriptionPath, func(w http.ResponseWriter, _ *http.Request, _ map[string]string) {
			httpstatus.Write(w, http.StatusOK, gateway.OpenAPI)
		}),
	)
}

// ServeHTTP implements [http.Handler].
func (a *ownAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodPost && r.URL.RawQuery != "" {
		a.Refuse(w, http.StatusBadRequest, "POST takes its fields in the body, not in the query")
		return
	}
	r = r.Clone(withQuery(r.Context(), r.URL.Query()))
	r.URL.RawPath = r.URL.EscapedPath() // without RawPath the gateway would unescape twice
	if id, ok := strings.CutPrefix(r.URL.Path, operationsPath); ok {
		r.URL.RawPath = operationsPath + url.PathEscape(id)
	}
	a.mux.ServeHTTP(w, r)
}
