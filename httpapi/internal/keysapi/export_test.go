package keysapi

const CauseTooManyWatchers = causeTooManyWatchers

var (
	RawReadParameters   = rawReadParameters
	RawWriteParameters  = rawWriteParameters
	RawDeleteParameters = rawDeleteParameters
	WithinPath          = withinPath
)

// AddedParameters returns the names of the parameters that etcd does not have.
func AddedParameters() (names []string) {
	for _, p := range addedParameters {
		names = append(names, p.name)
	}
	return names
}
