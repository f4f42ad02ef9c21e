package version

// ClientHeader is the header of JobService.Submit in which a client names itself and its version, as in "holdfast-go 0.3.0".
const ClientHeader = "holdfast-client"
