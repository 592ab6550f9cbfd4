package access

// API is the API through which a request comes.
type API int

// The two APIs. V2 includes all HTTP routes but the JSON gateway.
const (
	V2 API = iota
	V3
)

// Class is what a request concerns. The zero Class admits nobody.
type Class int

const (
	// Public requests tell how the cluster is doing, or log a user in.
	Public Class = iota + 1
	// Keys are the keys of one API, with their watches, leases and locks.
	Keys
	// Shared takes the place of Keys for a request that reaches a shared directory.
	Shared
	// Database is the maintenance of the v3 database.
	Database
	// Users are the users and roles of one API, and its switch for passwords.
	Users
	// Server is what both APIs depend on: members, backups and the list of shares.
	Server
)

// Need is whom a request has to come from.
type Need int

const (
	// Nobody is admitted.
	Nobody Need = iota
	// Anybody is admitted.
	Anybody
	// UserOrGuest is User, or a client without a login if v2's role guest allows the request.
	UserOrGuest
	// User is a user of the request's API whose roles allow the request.
	User
	// RootV2 is a user of the v2 API with the role root.
	RootV2
	// RootV3 is a user of the v3 API with the role root.
	RootV3
	// EitherRoot is RootV2 or RootV3.
	EitherRoot
	// AMember has a member's certificate. It is for the peer port, as TokenHolder is: see NeedOfPeer.
	AMember
	// TokenHolder has a valid token for joining.
	TokenHolder
)

// Login reports whether every client without a login is refused.
func (n Need) Login() bool { return n != Anybody && n != UserOrGuest }

// Passwords says which APIs ask for passwords.
type Passwords struct{ V2, V3 bool }

// Any reports whether either API does.
func (p Passwords) Any() bool { return p.V2 || p.V3 }

// rule has a column for passwords in neither API, in v2, in v3 and in both. docs/reference/security.md shows
// it. The users of an API without passwords need the other API's root: otherwise a stranger could
// make himself a root.
var rule = [...][Server + 1][4]Need{
	V2: {
		Public: {Anybody, Anybody, Anybody, Anybody},
		Keys:   {Anybody, UserOrGuest, Anybody, UserOrGuest},
		Shared: {Anybody, UserOrGuest, RootV3, User},
		Users:  {Anybody, RootV2, RootV3, RootV2},
		Server: {Anybody, RootV2, RootV3, EitherRoot},
	},
	V3: {
		Public:   {Anybody, Anybody, Anybody, Anybody},
		Keys:     {Anybody, Anybody, User, User},
		Shared:   {Anybody, RootV2, User, User},
		Database: {Anybody, Anybody, RootV3, RootV3},
		Users:    {Anybody, RootV2, RootV3, RootV3},
		Server:   {Anybody, RootV2, RootV3, RootV3},
	},
}

// Need says whom a request of a class has to come from.
func (p Passwords) Need(through API, c Class) Need {
	column := 0
	if p.V2 {
		column++
	}
	if p.V3 {
		column += 2
	}
	return rule[through][c][column]
}
