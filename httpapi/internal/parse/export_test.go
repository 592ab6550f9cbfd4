package parse

const (
	CauseNoForm   = causeNoForm
	CauseTooLarge = causeTooLarge
	MaxDiscard    = maxDiscard
	MaxParameters = maxParameters
)

var (
	ErrTooManyParameters = errTooManyParameters
	KnownFields          = knownFields
	OpFields             = opFields
	ParamNames           = paramNames
)
