package server

import "pando/httpapi"

// alarms is what /health and /readyz report. It waits for nothing, not even for a defragmentation.
func (s *server) alarms() httpapi.Alarms {
	alarms := httpapi.Alarms{
		MembersDiffer: len(s.equal.Verdict().Findings) > 0,
		Quarantine:    s.equal.Refusal(),
		Standby:       s.isStandby(s.MemberID()),
		FromEtcd3:     s.machine.Database().EtcdVersion() != "",
	}
	if api := s.v3.server; api != nil {
		alarms.NoSpace, alarms.Corrupt = api.NoSpaceAlarm(), api.CorruptAlarm()
	}
	return alarms
}
