package access

import pb "go.etcd.io/etcd/api/v3/etcdserverpb"

// Rule says who may make a request, and what it may take.
type Rule struct {
	Class Class
	Cost  Cost
}

// Route has the rules of an HTTP route. The table is in httpapi/routes.go.
type Route struct {
	Read   Rule // of GET and HEAD
	Change Rule // of all other methods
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
	return methods[method].Class
}

// CostOf returns the cost of a gRPC call.
func CostOf(method string) Cost { return methods[method].Cost }

var methods = map[string]Rule{
	"/etcdserverpb.KV/Range":       {Keys, Cheap},
	"/etcdserverpb.KV/RangeStream": {Keys, Cheap},
	"/etcdserverpb.KV/Put":         {Keys, Logged},
	"/etcdserverpb.KV/DeleteRange": {Keys, Logged},
	"/etcdserverpb.KV/Txn":         {Keys, Logged},
	"/etcdserverpb.KV/Compact":     {Database, Logged},

	"/etcdserverpb.Watch/Watch": {Keys, Cheap},

	"/etcdserverpb.Lease/LeaseGrant":      {Keys, Logged},
	"/etcdserverpb.Lease/LeaseRevoke":     {Keys, Logged},
	"/etcdserverpb.Lease/LeaseKeepAlive":  {Keys, Logged},
	"/etcdserverpb.Lease/LeaseTimeToLive": {Keys, Logged},
	"/etcdserverpb.Lease/LeaseLeases":     {Keys, List},

	"/v3lockpb.Lock/Lock":   {Keys, Logged},
	"/v3lockpb.Lock/Unlock": {Keys, Logged},

	"/v3electionpb.Election/Campaign": {Keys, Logged},
	"/v3electionpb.Election/Proclaim": {Keys, Logged},
	"/v3electionpb.Election/Leader":   {Keys, Cheap},
	"/v3electionpb.Election/Observe":  {Keys, Cheap},
	"/v3electionpb.Election/Resign":   {Keys, Logged},

	"/etcdserverpb.Cluster/MemberList":    {Public, Cheap},
	"/etcdserverpb.Cluster/MemberAdd":     {Server, Logged},
	"/etcdserverpb.Cluster/MemberRemove":  {Server, Logged},
	"/etcdserverpb.Cluster/MemberUpdate":  {Server, Logged},
	"/etcdserverpb.Cluster/MemberPromote": {Server, Logged},

	"/etcdserverpb.Maintenance/Status":     {Public, Cheap},
	"/etcdserverpb.Maintenance/Alarm":      {Database, Logged},
	"/etcdserverpb.Maintenance/Defragment": {Database, Rewrite},
	"/etcdserverpb.Maintenance/Hash":       {Database, Scan},
	"/etcdserverpb.Maintenance/HashKV":     {Database, Scan},
	"/etcdserverpb.Maintenance/Snapshot":   {Database, Snapshot},
	"/etcdserverpb.Maintenance/MoveLeader": {Server, Logged},
	"/etcdserverpb.Maintenance/Downgrade":  {Server, Cheap},

	"/etcdserverpb.Auth/AuthStatus":           {Public, Cheap},
	"/etcdserverpb.Auth/Authenticate":         {Public, Login},
	"/etcdserverpb.Auth/AuthEnable":           {Users, Logged},
	"/etcdserverpb.Auth/AuthDisable":          {Users, Logged},
	"/etcdserverpb.Auth/UserAdd":              {Users, Login},
	"/etcdserverpb.Auth/UserGet":              {Users, Cheap},
	"/etcdserverpb.Auth/UserList":             {Users, List},
	"/etcdserverpb.Auth/UserDelete":           {Users, Logged},
	"/etcdserverpb.Auth/UserChangePassword":   {Users, Login},
	"/etcdserverpb.Auth/UserGrantRole":        {Users, Logged},
	"/etcdserverpb.Auth/UserRevokeRole":       {Users, Logged},
	"/etcdserverpb.Auth/RoleAdd":              {Users, Logged},
	"/etcdserverpb.Auth/RoleGet":              {Users, Cheap},
	"/etcdserverpb.Auth/RoleList":             {Users, List},
	"/etcdserverpb.Auth/RoleDelete":           {Users, Logged},
	"/etcdserverpb.Auth/RoleGrantPermission":  {Users, Logged},
	"/etcdserverpb.Auth/RoleRevokePermission": {Users, Logged},

	"/grpc.health.v1.Health/Check": {Public, Cheap},
	"/grpc.health.v1.Health/List":  {Public, Cheap},
	"/grpc.health.v1.Health/Watch": {Public, Cheap},
}
