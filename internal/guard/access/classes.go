package access

import (
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// Route says who may use an HTTP route.
type Route struct {
	Read   Class // of GET and HEAD
	Change Class // of all other methods
	Served Served
}

// Served says when a route exists.
type Served int

const (
	// Always includes the routes by which the operator manages a server whose v2 API is off.
	Always Served = iota
	// WithV2 routes exist unless the v2 API is off.
	WithV2
	// WithV2Users routes also exist while v2's passwords are the only ones that guard the server.
	WithV2Users
)

// RouteOf returns the row of a router's pattern. "/a/*" has the row of "/a".
func RouteOf(pattern string) Route { return routes[strings.TrimSuffix(pattern, "/*")] }

var routes = map[string]Route{
	"/v2/keys":         {Keys, Keys, WithV2},
	"/v2/self":         {Keys, Keys, WithV2},
	"/v2/past/keys":    {Keys, Keys, WithV2},
	"/v2/machines":     {Public, Public, WithV2},
	"/v2/stats/self":   {Public, Public, WithV2},
	"/v2/stats/leader": {Public, Public, WithV2},
	"/v2/stats/store":  {Public, Public, WithV2},

	"/v2/auth/enable": {Public, Users, WithV2Users},
	"/v2/auth/users":  {Users, Users, WithV2Users},
	"/v2/auth/roles":  {Users, Users, WithV2Users},

	"/v2/tokens":       {Server, Server, Always},
	"/v2/certificates": {Server, Server, Always},

	"/v2/members":           {Public, Server, Always},
	"/v2/history":           {Server, Server, Always},
	"/v2/top":               {Server, Server, Always},
	"/v2/migration":         {Server, Server, Always},
	"/v2/past":              {Public, Public, Always},
	"/v2/shares":            {Server, Server, Always},
	"/v2/snapshot":          {Server, Server, Always},
	"/v2/stats/directories": {Server, Server, Always},

	"/health":           {Public, Public, Always},
	"/livez":            {Public, Public, Always},
	"/readyz":           {Public, Public, Always},
	"/version":          {Public, Public, Always},
	"/metrics":          {Public, Public, Always},
	"/ui":               {Public, Public, Always},
	"/config/local/log": {Public, Public, Always},
	"/debug/vars":       {Public, Public, Always},
	"/debug/pprof":      {Public, Public, Always},
}

// ClassOf returns the class of a gRPC call. The request is nil for a stream.
func ClassOf(method string, request any) Class {
	if alarm, ok := request.(*pb.AlarmRequest); ok {
		switch alarm.Action {
		case pb.AlarmRequest_GET:
			return Keys // a user may learn why writes fail
		case pb.AlarmRequest_ACTIVATE:
			return Server
		}
	}
	return methods[method]
}

var methods = map[string]Class{
	"/etcdserverpb.KV/Range":       Keys,
	"/etcdserverpb.KV/RangeStream": Keys,
	"/etcdserverpb.KV/Put":         Keys,
	"/etcdserverpb.KV/DeleteRange": Keys,
	"/etcdserverpb.KV/Txn":         Keys,
	"/etcdserverpb.KV/Compact":     Database,

	"/etcdserverpb.Watch/Watch": Keys,

	"/etcdserverpb.Lease/LeaseGrant":      Keys,
	"/etcdserverpb.Lease/LeaseRevoke":     Keys,
	"/etcdserverpb.Lease/LeaseKeepAlive":  Keys,
	"/etcdserverpb.Lease/LeaseTimeToLive": Keys,
	"/etcdserverpb.Lease/LeaseLeases":     Keys,

	"/v3lockpb.Lock/Lock":   Keys,
	"/v3lockpb.Lock/Unlock": Keys,

	"/v3electionpb.Election/Campaign": Keys,
	"/v3electionpb.Election/Proclaim": Keys,
	"/v3electionpb.Election/Leader":   Keys,
	"/v3electionpb.Election/Observe":  Keys,
	"/v3electionpb.Election/Resign":   Keys,

	"/etcdserverpb.Cluster/MemberList":    Public,
	"/etcdserverpb.Cluster/MemberAdd":     Server,
	"/etcdserverpb.Cluster/MemberRemove":  Server,
	"/etcdserverpb.Cluster/MemberUpdate":  Server,
	"/etcdserverpb.Cluster/MemberPromote": Server,

	"/etcdserverpb.Maintenance/Status":     Public,
	"/etcdserverpb.Maintenance/Alarm":      Database,
	"/etcdserverpb.Maintenance/Defragment": Database,
	"/etcdserverpb.Maintenance/Hash":       Database,
	"/etcdserverpb.Maintenance/HashKV":     Database,
	"/etcdserverpb.Maintenance/Snapshot":   Database,
	"/etcdserverpb.Maintenance/MoveLeader": Server,
	"/etcdserverpb.Maintenance/Downgrade":  Server,

	"/etcdserverpb.Auth/AuthStatus":           Public,
	"/etcdserverpb.Auth/Authenticate":         Public,
	"/etcdserverpb.Auth/AuthEnable":           Users,
	"/etcdserverpb.Auth/AuthDisable":          Users,
	"/etcdserverpb.Auth/UserAdd":              Users,
	"/etcdserverpb.Auth/UserGet":              Users,
	"/etcdserverpb.Auth/UserList":             Users,
	"/etcdserverpb.Auth/UserDelete":           Users,
	"/etcdserverpb.Auth/UserChangePassword":   Users,
	"/etcdserverpb.Auth/UserGrantRole":        Users,
	"/etcdserverpb.Auth/UserRevokeRole":       Users,
	"/etcdserverpb.Auth/RoleAdd":              Users,
	"/etcdserverpb.Auth/RoleGet":              Users,
	"/etcdserverpb.Auth/RoleList":             Users,
	"/etcdserverpb.Auth/RoleDelete":           Users,
	"/etcdserverpb.Auth/RoleGrantPermission":  Users,
	"/etcdserverpb.Auth/RoleRevokePermission": Users,

	"/grpc.health.v1.Health/Check": Public,
	"/grpc.health.v1.Health/List":  Public,
	"/grpc.health.v1.Health/Watch": Public,
}
